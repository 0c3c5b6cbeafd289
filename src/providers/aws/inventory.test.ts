import type { AutoScalingGroup } from "@aws-sdk/client-auto-scaling"
import { expect, it } from "vitest"
import { Inventory } from "./inventory.ts"
import type { GroupReading } from "./read-groups.ts"

const [id, instance, settleTime] = ["shop-live-r1-1", "i-0123456789abcdef0", 60_000]

function reading(revision: number, member?: object, state = "healthy"): GroupReading {
  const Instances = member ? [{ InstanceId: instance, LifecycleState: "InService", ...member }] : []
  return {
    id,
    tags: { "immunity:revision": String(revision), "immunity:rule": "rule", "immunity:port": "8080" },
    scalingGroup: { DesiredCapacity: revision, Instances, HealthCheckGracePeriod: 600 } as AutoScalingGroup,
    instances: new Map([[instance, { PrivateIpAddress: "10.0.0.5" }]]),
    targets: new Map([[instance, { State: state as "healthy", Description: "Request timed out" }]]),
    launchFailure: undefined,
  }
}

function after(...readings: readonly (readonly [at: number, reading?: GroupReading])[]) {
  const inventory = new Inventory(settleTime)
  for (const [at, one] of readings) inventory.merge("eu-west-1", one ? [one] : [], at)
  return inventory.list()
}

it("ignores reads that lack a group, a member or a revision until they have lasted", () => {
  const stale = [[0, reading(2, {})], [1_000], [2_000, reading(1)]] as const
  expect(after(...stale)).toMatchObject([
    { revision: 2, size: 2, members: [{ state: "running", health: "ready", address: "10.0.0.5:8080" }] },
  ])
  expect(after(...stale, [63_000, reading(2)])).toMatchObject([
    { members: [{ state: "ended", exit: { lost: true } }] },
  ])
  expect(after(...stale, [63_000])).toEqual([])
})

it("reports a crash when the first read after a gap catches its instance between two states", () => {
  const shutDown = {
    State: { Name: "terminated" },
    StateReason: { Code: "Client.InstanceInitiatedShutdown" },
  } as const
  const afterShutdown = { ...reading(1), instances: new Map([[instance, shutDown]]) }
  const [group] = after([0, reading(1, {})], [90_000, reading(1)], [95_000, afterShutdown])
  expect(group?.members[0]?.exit).toEqual({ because: "the application exited, which shut its instance down" })
})

it("never revives a member that has ended", () => {
  const [group] = after([0, reading(1, { LifecycleState: "Terminating" })], [1_000, reading(1, {})])
  expect(group?.members).toMatchObject([{ state: "ended", exit: { lost: true } }])
})

it("counts a replacement after failed health checks against the release", () => {
  const replaced = reading(1, { LifecycleState: "Terminating", HealthStatus: "Unhealthy" }, "draining")
  const [group] = after([0, reading(1, {})], [1_000, reading(1, {}, "unhealthy")], [2_000, replaced])
  expect(group?.members[0]?.exit).toEqual({
    because: "Auto Scaling replaced it after failed health checks: Request timed out",
  })
})

it("reports a member as starting until it has passed a health check", () => {
  const healthAfter = (...states: readonly string[]) =>
    after(...states.map((state, i) => [i, reading(1, {}, state)] as const))[0]?.members[0]?.health
  expect([
    healthAfter("initial", "unhealthy"),
    healthAfter("healthy", "unhealthy"),
    healthAfter("healthy", "unused"),
  ]).toEqual(["starting", "unready", "ready"])
})
