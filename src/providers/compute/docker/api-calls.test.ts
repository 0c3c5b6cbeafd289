import { join } from "node:path"
import { beforeEach, describe, expect, it, vi } from "vitest"
import type { Difference } from "../../../core/state/events.ts"
import type { Compute } from "../../../ports/compute.ts"
import { type Container, type Containers, PortTaken } from "../../../ports/containers.ts"
import { testFolder } from "../../../testing/folders.ts"
import { until } from "../../../testing/wait.ts"
import { specOf } from "../../../tools/driver-check/compute-world.ts"
import { dockerCompute } from "./docker.ts"

/** The processes of every container. */
const processes = vi.hoisted((): object[] => [])
vi.mock("./namespaces.ts", () => ({ processesByNamespace: () => ({ of: () => processes }) }))

const signal = new AbortController().signal
const by = { app: "papi", epoch: 3, generation: 1 }
const spec = specOf("papi-prod-1", `sha256:${"0".repeat(64)}`)

describe("container engine API calls", () => {
  let dir: string
  let now: number
  let container: Container | undefined
  let objection: () => Promise<string | undefined>
  let isListLate: boolean
  let started: number
  /** The number of starts that find their port taken. */
  let taken: number
  /** Comparisons that the engine has not responded yet. */
  let comparing: { readonly response: (paths: readonly string[]) => void; readonly refuse: () => void }[]
  let compute: Compute

  beforeEach(() => {
    dir = testFolder()
    now = 0
    container = undefined
    objection = async () => undefined
    isListLate = false
    started = 0
    taken = 0
    comparing = []
    const containers: Partial<Containers> = {
      find: async () => container,
      list: async () => (isListLate ? Promise.reject(new Error("timed out")) : container ? [container] : []),
      create: async ({ name, image }) => {
        container = {
          id: "1",
          name,
          image,
          state: "created",
          startedAt: 0,
          pid: undefined,
          address: undefined,
          exitCode: undefined,
          outOfMemory: false,
          memoryLimit: undefined,
        }
        return container.id
      },
      remove: async () => {
        container = undefined
      },
      start: async () => {
        started++
        if (taken-- > 0) throw new PortTaken("address already in use")
        if (container) container = { ...container, state: "running" }
      },
      output: () => new Promise(() => undefined),
      differences: () =>
        new Promise<readonly Difference[]>((resolve, reject) => {
          comparing.push({
            response: (paths) => resolve(paths.map((path) => ({ path, what: "changed" }))),
            refuse: () => reject(new Error("the engine does not answer")),
          })
        }),
    }
    compute = dockerCompute({
      dir,
      configurations: join(dir, "handed"),
      data: join(dir, "data"),
      containers: containers as Containers,
      clock: { now: () => now, mono: () => now, sleep: async () => undefined },
      key: "abcdefabcdef",
      objection: () => objection(),
    })
  })

  const found = async () => {
    now += 60_000
    const [instance] = await compute.list(signal)
    return instance?.differences.map(({ path }) => path)
  }
  const untilCompared = (times: number) =>
    until(`comparison ${times}`, async () => {
      await found()
      return comparing.length === times
    })

  /** Gives an unwanted comparison time to begin. */
  const others = () => new Promise((resolve) => setTimeout(resolve, 50))

  it("recreates a container on another port after a conflict, a limited number of times", async () => {
    taken = 2
    await compute.start(spec, by, signal)
    expect([started, container?.state]).toEqual([3, "running"])
    container = undefined
    taken = 1_000
    await expect(compute.start(spec, by, signal)).rejects.toThrow("address already in use")
    expect(started).toBe(13)
  })

  it("finds a container that started after a slow engine's last list, unless it was removed", async () => {
    await compute.list(signal)
    isListLate = true
    await compute.start(spec, by, signal)
    expect(await compute.list(signal)).toEqual([])
    expect(await compute.isUnlisted?.(spec.id, signal)).toBe(true)
    container = undefined
    expect(await compute.isUnlisted?.(spec.id, signal)).toBe(false)
  })

  it("an instance that needs a pod is not started", async () => {
    const asPod = { ...spec, run: { ...spec.run, pod: { hostAliases: [] } } }
    await expect(compute.start(asPod, by, signal)).rejects.toThrow("run.pod: hostAliases requires Kubernetes")
    expect(started).toBe(0)
  })

  it("one comparison of a container at a time, however long it takes", async () => {
    await compute.start(spec, by, signal)
    await untilCompared(1)
    for (let i = 0; i < 5; i++) expect(await found()).toEqual([])
    await others()
    expect(comparing.length).toBe(1)
    comparing[0]?.response(["/early"])
    await untilCompared(2)
    expect(await found()).toEqual(["/early"])
    comparing[1]?.refuse()
    await untilCompared(3)
    comparing[2]?.response(["/late"])
    await until("the later finding", async () => String(await found()) === "/late")
  })

  it("the next comparison two seconds after the last one ended, not after it began", async () => {
    await compute.start(spec, by, signal)
    await untilCompared(1)
    now += 10_000
    comparing[0]?.response(["/a"])
    await until("the finding", async () => {
      const [instance] = await compute.list(signal)
      return instance?.differences.length === 1
    })
    now += 1_999
    await compute.list(signal)
    await others()
    expect(comparing.length).toBe(1)
    now += 1
    await compute.list(signal)
    await until("the next one", async () => comparing.length === 2)
  })

  it("skips the image check for a container that is already running", async () => {
    await compute.start(spec, by, signal)
    objection = () => Promise.reject(new Error("the registry does not answer"))
    await compute.start(spec, by, signal)
    objection = () => new Promise(() => undefined)
    await compute.start(spec, by, signal)
    expect(started).toBe(1)
  })

  it("does not start an image that is disallowed or cannot be verified", async () => {
    objection = async () => "nobody built it here"
    await expect(compute.start(spec, by, signal)).rejects.toThrow("nobody built it here")
    objection = () => Promise.reject(new Error("the registry does not answer"))
    await expect(compute.start(spec, by, signal)).rejects.toThrow("the registry does not answer")
    expect(started).toBe(0)
  })

  it.for([
    ["an instance", undefined, "ended"],
    ["a task, whose exit code only the engine knows", true, "running"],
  ] as const)("treats a slow report of an exit for %s", async ([, task, state]) => {
    await compute.start({ ...spec, task }, by, signal)
    if (container) container = { ...container, pid: 1 }
    processes.push({ pid: 1, name: "migrate", resident: 0, cpuSeconds: 0, entered: false })
    await compute.list(signal)

    processes.pop()
    now += 10_000

    expect(await compute.list(signal)).toMatchObject([{ state }])
  })
})
