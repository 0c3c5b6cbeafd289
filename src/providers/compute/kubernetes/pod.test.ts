import { describe, expect, it } from "vitest"
import { differencesOf, Pod, stateOf } from "./pod.ts"
import { readAs } from "./read-as.ts"

type Parts = {
  readonly own?: object | undefined
  readonly status?: object | undefined
  readonly metadata?: object | undefined
  readonly spec?: object | undefined
}

const podWith = ({ own, status, metadata, spec }: Parts): Pod =>
  readAs(
    Pod,
    {
      metadata: {
        name: "papi-prod-1",
        uid: "1",
        resourceVersion: "7",
        creationTimestamp: "2026-03-01T10:00:00Z",
        ...metadata,
      },
      spec: { nodeName: "node1", containers: [{ name: "app", image: "r.example.com/a@sha256:1" }], ...spec },
      status: { phase: "Running", containerStatuses: own ? [{ name: "app", state: own }] : [], ...status },
    },
    "a pod",
  )

const running = { running: { startedAt: "2026-03-01T10:00:01Z" } }
const killed = { terminated: { exitCode: 137, reason: "Error" } }
const disrupted = (reason: string, message = "") => ({
  conditions: [{ type: "DisruptionTarget", status: "True", reason, message }],
})

describe("pod termination", () => {
  it.each([
    ["an exit code", { own: { terminated: { exitCode: 7, reason: "Error" } } }, "exited with code 7"],
    ["too much memory", { own: { terminated: { exitCode: 137, reason: "OOMKilled" } } }, "out of memory"],
    [
      "a limit that it exceeded itself",
      { own: killed, status: { reason: "Evicted", message: "Usage of EmptyDir volume exceeds the limit" } },
      "exited with code 137",
    ],
  ])("is the application's after %s", (_, parts, because) => {
    expect(stateOf(podWith(parts))).toMatchObject({ kind: "ended", exit: { because } })
    expect(stateOf(podWith(parts))).not.toHaveProperty("exit.lost")
  })

  it.each([
    [
      "a node without memory",
      { status: { reason: "Evicted", message: "The node was low on resource: memory." } },
      "evicted from node1: The node was low on resource: memory.",
    ],
    ["a drained node", { status: disrupted("EvictionByEvictionAPI") }, "evicted from node1, for example by"],
    ["a dead node", { status: disrupted("DeletionByTaintManager") }, "node1 is unreachable"],
    ["a higher-priority pod", { status: disrupted("PreemptionByScheduler") }, "higher-priority"],
    ["a shutdown", { status: { reason: "Terminated" } }, "was shut down"],
    [
      "kubectl delete",
      { metadata: { deletionTimestamp: "2026-03-01T11:00:00Z" } },
      "deleted outside Immunity",
    ],
  ])("does not count against the release after %s", (_, parts, because) => {
    const state = stateOf(podWith({ own: killed, ...parts }))
    expect(state).toMatchObject({ exit: { lost: true, because: expect.stringContaining(because) } })
  })

  it("is reported while the pod is still responding", () => {
    const leaving = podWith({ own: running, metadata: { deletionTimestamp: "2026-03-01T11:00:00Z" } })
    expect(stateOf(leaving)).toMatchObject({ kind: "ended", isGone: false, exit: { lost: true } })
    expect(stateOf(leaving, true)).toMatchObject({ exit: { because: "stopped on request" } })
  })
})

describe("a pod that has not run", () => {
  const placed = (status: string, message: string) => ({
    phase: "Pending",
    conditions: [{ type: "PodScheduled", status, reason: "Unschedulable", message }],
  })

  it.each([
    [
      "no node has room",
      { status: placed("False", "0/1 nodes are available: 1 Insufficient memory.") },
      "its pod cannot be scheduled: 0/1 nodes are available: 1 Insufficient memory.",
    ],
    [
      "the registry is away",
      { own: { waiting: { reason: "ErrImagePull", message: "connection refused" } } },
      "node1 cannot pull its image: connection refused",
    ],
    [
      "the image is large",
      { own: { waiting: { reason: "ContainerCreating" } } },
      "node1 is still pulling its image",
    ],
    [
      "its node refused it",
      { status: { phase: "Failed", reason: "OutOfcpu", message: "Node didn't have enough resource: cpu" } },
      "node1 refused its pod: Node didn't have enough resource: cpu",
    ],
  ])("waits with the cluster's reason when %s", (_, parts, because) => {
    expect(stateOf(podWith(parts))).toMatchObject({
      kind: "waiting",
      because: expect.stringContaining(because),
    })
  })
})

describe("a pod with more containers than the application", () => {
  const beside = (state: object, own: object = running) => ({
    containerStatuses: [
      { name: "app", state: own },
      { name: "proxy", state },
    ],
  })
  const address = { podIP: "10.1.0.7" }
  const preparing = (state: object, more: object = {}) => ({
    phase: "Pending",
    initContainerStatuses: [{ name: "migrate", state }],
    ...more,
    containerStatuses: [{ name: "app", state: { waiting: { reason: "PodInitializing" } } }],
  })
  const failed = { terminated: { exitCode: 3, reason: "Error" } }

  it("has an address once all of them run", () => {
    const starting = { waiting: { reason: "ContainerCreating" } }
    expect(stateOf(podWith({ status: { ...address, ...beside(starting) } }))).toMatchObject({
      kind: "running",
      address: undefined,
    })
    expect(stateOf(podWith({ status: { ...address, ...beside(running) } }))).toMatchObject({
      address: "10.1.0.7:8080",
    })
  })

  it("counts a sidecar crash against the release", () => {
    const state = stateOf(podWith({ status: beside(failed) }))
    expect(state).toMatchObject({
      kind: "ended",
      isGone: false,
      exit: { code: 3, because: "its container proxy: exited with code 3" },
    })
    expect(state).not.toHaveProperty("exit.lost")
    const metadata = { deletionTimestamp: "2026-03-01T11:00:00Z" }
    expect(stateOf(podWith({ status: beside(failed), metadata }), true)).toMatchObject({
      exit: { because: "stopped on request" },
    })
  })

  it("runs while init containers prepare it, and after they have finished", () => {
    const done = { terminated: { exitCode: 0, reason: "Completed" } }
    for (const state of [running, done])
      expect(stateOf(podWith({ status: preparing(state) }))).toMatchObject({ kind: "running" })
    const initContainerStatuses = [{ name: "migrate", state: done }]
    expect(stateOf(podWith({ own: running, status: { ...address, initContainerStatuses } }))).toMatchObject({
      kind: "running",
      address: "10.1.0.7:8080",
    })
    const waiting = preparing({ waiting: { reason: "ErrImagePull", message: "no such image" } })
    expect(stateOf(podWith({ status: waiting }))).toMatchObject({
      kind: "waiting",
      because: "node1 cannot pull its image: no such image",
    })
  })

  it("has ended when an init container failed; a sidecar among them may crash", () => {
    const over = podWith({ status: preparing(failed, { phase: "Failed" }) })
    expect(stateOf(over)).toMatchObject({
      kind: "ended",
      isGone: true,
      exit: { because: "its container migrate: exited with code 3" },
    })
    const spec = { initContainers: [{ name: "proxy", restartPolicy: "Always" }, { name: "migrate" }] }
    const initContainerStatuses = [{ name: "proxy", state: failed }]
    const crashed = { own: running, spec, status: { ...address, initContainerStatuses } }
    expect(stateOf(podWith(crashed))).toMatchObject({ kind: "running", address: "10.1.0.7:8080" })
    const both = [...initContainerStatuses, { name: "migrate", state: { terminated: { exitCode: 4 } } }]
    const status = { phase: "Failed", initContainerStatuses: both }
    expect(stateOf(podWith({ spec, status }))).toMatchObject({ exit: { code: 4 } })
  })

  it("is lost when the image of the application cannot be fetched after its preparation", () => {
    const containerStatuses = [{ name: "app", state: { waiting: { reason: "ImagePullBackOff" } } }]
    const status = { ...preparing({ terminated: { exitCode: 0 } }), containerStatuses }
    expect(stateOf(podWith({ status }))).toMatchObject({ kind: "ended", exit: { lost: true } })
  })
})

it("a running pod differs once its image was changed or a container entered", () => {
  const requested = { annotations: { "immunity.image": "r.example.com/a@sha256:1" } }
  const image = (name: string) => ({ containers: [{ name: "app", image: name }] })
  const mirrored = podWith({ metadata: requested, spec: image("mirror.example.com/a@sha256:1") })
  expect(differencesOf(mirrored)).toEqual([])
  const changed = podWith({
    metadata: requested,
    spec: { ...image("r.example.com/a:latest"), ephemeralContainers: [{ name: "debugger" }] },
  })
  expect(differencesOf(changed)).toEqual([
    { path: "image r.example.com/a:latest", what: "changed" },
    { path: "container debugger", what: "added" },
  ])
})

it("is final on an unreachable node, but has a grace period after an eviction", () => {
  const metadata = { deletionTimestamp: "2026-03-01T10:00:09Z" }
  const leaving = (reason: string) => stateOf(podWith({ own: running, status: disrupted(reason), metadata }))
  expect(leaving("DeletionByTaintManager")).toMatchObject({ kind: "ended", isGone: true })
  expect(leaving("EvictionByEvictionAPI")).toMatchObject({ kind: "ended", isGone: false })
})
