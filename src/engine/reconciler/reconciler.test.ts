import { Readable } from "node:stream"
import { expect, it } from "vitest"
import type { Agent, Observed } from "../../ports/agent.ts"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"
import type { ClusterView } from "../cluster/cluster-view.ts"
import type { Dependencies } from "../dependencies.ts"
import { CommandChannel } from "./command-channel.ts"
import { Reconciler } from "./reconciler.ts"

const signal = AbortSignal.timeout(60_000)

/** A build that is fetched, sent and started; `pausedAt` stops there until it is continued. */
function building(pausedAt: "archive" | "putSource" | undefined) {
  const world = new CoreWorld()
  world.dispatch({ type: "add-app", source: { url: "/srv/git/papi.git", branch: "main" } })
  world.push("a1", papiPolicy())
  const calls: string[] = []
  const paused = Promise.withResolvers<void>()
  const tar = Readable.from(["a tar"])
  const call = async <T>(name: string, response: T): Promise<T> => {
    calls.push(name)
    if (name === pausedAt) await paused.promise
    return response
  }
  const agent = {
    server: "local",
    instancesOnly: true,
    fence: async () => ({ kind: "done" }),
    putSource: () => call("putSource", { kind: "done" }),
    runJob: () => call("runJob", { kind: "done" }),
  } as unknown as Agent
  const parts = {
    agents: new Map([["local", agent]]),
    source: { archive: () => call("archive", tar) },
    pace: { call: 60_000, push: 60_000 },
    clock: { mono: () => 0, sleep: () => new Promise<void>(() => undefined) },
    log: { warn: () => undefined },
  } as unknown as Dependencies
  const seen = { server: "local", instances: [], jobs: [] } as unknown as Observed
  const there: ClusterView = { servers: new Map([["local", seen]]), problems: {} }
  const channel = new CommandChannel(parts, "papi", 1, () => undefined)
  const reconciler = new Reconciler(channel)
  const turn = () => reconciler.perform(world.state, world.wants(), there, signal)
  const begin = async () => {
    await channel.fence(() => false, signal)
    await turn()
  }
  return { world, calls, paused, tar, begin, turn }
}

it("a build is begun once its source is there", async () => {
  const { calls, begin } = building(undefined)
  await begin()
  await expect.poll(() => calls, { timeout: 30_000 }).toEqual(["archive", "putSource", "runJob"])
})

it("a build cancelled during its source upload does not start", async () => {
  for (const pausedAt of ["archive", "putSource"] as const) {
    const { world, calls, paused, tar, begin, turn } = building(pausedAt)
    await begin()
    await expect.poll(() => calls.at(-1), { timeout: 30_000 }).toBe(pausedAt)
    world.dispatch({ type: "remove-app", reason: "nobody uses it" })
    await turn()
    paused.resolve()
    await new Promise((resolve) => setImmediate(resolve))
    expect(calls.at(-1)).toBe(pausedAt)
    expect(tar.destroyed).toBe(pausedAt === "archive")
  }
})

it("marks a problem as a timeout only if the call exceeded its deadline", async () => {
  let hangs = true
  const fence: Agent["fence"] = (_app, _epoch, limit) =>
    new Promise((_resolve, reject) => {
      if (hangs) limit.addEventListener("abort", () => reject(limit.reason))
      else reject(new Error("timed out"))
    })
  const parts = {
    agents: new Map([["local", { server: "local", fence }]]),
    pace: { call: 5_000 },
    clock: { mono: () => 0, sleep: async () => undefined },
  } as unknown as Dependencies
  const channel = new CommandChannel(parts, "papi", 1, () => undefined)
  await channel.fence(() => false, signal)
  expect(channel.failures.all).toMatchObject([{ kind: "fence-failed", server: "local", timedOut: true }])
  hangs = false
  await channel.fence(() => false, signal)
  expect(channel.failures.all).toEqual([{ kind: "fence-failed", server: "local", message: "timed out" }])
})
