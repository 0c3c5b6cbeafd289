import { beforeEach, describe, expect, it } from "vitest"
import type { Agent, Pruned } from "../../ports/agent.ts"
import type { Clock } from "../../ports/clock.ts"
import { served } from "../../testing/core-scenarios.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import { Pruning } from "./prune.ts"

const [minute, hour] = [60_000, 3_600_000]
const fence = { app: "papi", epoch: 1, generation: 1 }
const signal = AbortSignal.timeout(600_000)

describe("artifact pruning", () => {
  let now: number
  let requests: (readonly string[] | "nothing")[]
  let logged: string[]
  let respond: () => Promise<Pruned>
  let pruning: Pruning
  const done = (left = 0): Pruned => ({ kind: "done", removed: 1, bytes: 5, left })
  const agent = {
    server: "local",
    keepArtifacts: (_: unknown, keep: readonly string[] | "nothing") => {
      requests.push(keep)
      return respond()
    },
  } as unknown as Agent
  const world = served()

  beforeEach(() => {
    now = 0
    requests = []
    logged = []
    respond = async () => done()
    const log = {
      info: (_: unknown, message: string) => void logged.push(message),
      warn: (_: unknown, message: string) => void logged.push(message),
      error: () => undefined,
    }
    pruning = new Pruning({ clock: { now: () => now, mono: () => now } as unknown as Clock, log })
    pruning.from(world.state)
    now = hour
  })

  const turn = async (state = world.state): Promise<number> => {
    pruning.begin(state, agent, () => fence, signal)
    for (let i = 0; i < 20; i++) await Promise.resolve()
    return requests.length
  }

  it("happens once, and again when the list has changed, a minute later at the earliest", async () => {
    expect(await turn()).toBe(1)
    expect(logged).toEqual(["artifacts of old releases were removed"])
    now += hour
    expect(await turn()).toBe(1)
    const more = served()
    more.push("b2", papiPolicy())
    more.allTheWay()
    expect(await turn(more.state)).toBe(2)
    expect(requests[1]).not.toEqual(requests[0])
    now += minute - 1
    expect(await turn()).toBe(2)
    now += 1
    expect(await turn()).toBe(3)
  })

  it("waits for a moment within the hour after a start, unless the list has changed since", async () => {
    now = 0
    expect(await turn()).toBe(0)
    const more = served()
    more.push("b2", papiPolicy())
    more.allTheWay()
    now = 1
    expect(await turn(more.state)).toBe(1)
  })

  it("skips the startup delay if an active rollout has changed the list", async () => {
    now = 0
    const more = served()
    more.push("b2", papiPolicy())
    pruning.from(more.state)
    more.allTheWay()
    pruning.from(more.state)
    now = 1
    expect(await turn(more.state)).toBe(1)
  })

  it("is repeated after ten minutes while something was left", async () => {
    respond = async () => done(1)
    expect(await turn()).toBe(1)
    now += 10 * minute
    expect(await turn()).toBe(2)
  })

  it("retries in the background with backoff after a rejection or lost response", async () => {
    respond = async () => ({ kind: "refused", because: "a job of papi runs here" })
    expect(await turn()).toBe(1)
    expect(logged).toEqual(["old artifacts were not removed: a job of papi runs here"])
    expect(await turn()).toBe(1)
    now += minute
    respond = () => Promise.reject(new Error("no agent answers"))
    expect(await turn()).toBe(2)
    now += minute / 2
    expect(await turn()).toBe(2)
    now += 2 * minute
    respond = () => new Promise(() => undefined)
    expect(await turn()).toBe(3)
    // An open call neither delays anything nor is repeated.
    now += hour
    expect(await turn()).toBe(3)
  })

  it("keeps nothing of a removed application once its instances have stopped", async () => {
    const gone = served()
    gone.dispatch({ type: "remove-app", reason: "nobody uses it" })
    expect(gone.state.removed?.clearedAt).toBeUndefined()
    await turn(gone.state)
    now += hour
    gone.settle()
    await turn(gone.state)
    expect(requests).toEqual([expect.arrayContaining([expect.stringMatching(/^sha256:/)]), "nothing"])
    await turn(gone.state)
    now += hour
    // A job that was in progress may have left an artifact since.
    await turn(gone.state)
    expect(requests.slice(2)).toEqual(["nothing"])
  })

  it("is skipped if nothing is pinned or the agent does not support it", async () => {
    const { regions: _, ...nothing } = world.state
    await turn({ ...nothing, regions: [], rollouts: {}, releases: {} })
    pruning.begin(world.state, { server: "old" } as unknown as Agent, () => fence, signal)
    expect(requests).toEqual([])
  })
})
