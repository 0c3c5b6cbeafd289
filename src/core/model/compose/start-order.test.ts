import { describe, expect, it } from "vitest"
import { endedMember, type MemberFacts, type MemberRules, maxRestarts, nextStartStep } from "./start-order.ts"

const members: readonly MemberRules[] = [
  { name: "proxy", restarts: true, dependsOn: [{ name: "api", condition: "healthy" }] },
  { name: "api", dependsOn: [{ name: "migrate", condition: "completed" }] },
  { name: "migrate", runsOnce: true, dependsOn: [] },
]
const step = (facts: Record<string, MemberFacts>) =>
  nextStartStep(members, (name) => facts[name] ?? { state: "created" })
const healthy = { state: "running", problem: undefined } as const
const done = { state: "ended", hasSucceeded: true, failures: 0 } as const
const failed = (failures: number) => ({ state: "ended", hasSucceeded: false, failures }) as const

describe("the start of a group", () => {
  it("follows the conditions of depends_on", () => {
    expect([
      step({}),
      step({ migrate: healthy }),
      step({ migrate: done }),
      step({ migrate: done, api: { state: "running", problem: "it is warming up" } }),
      step({ migrate: done, api: healthy }),
      step({ migrate: done, api: healthy, proxy: healthy }),
    ]).toEqual([
      { kind: "start", names: ["migrate"] },
      { kind: "wait", name: "migrate", because: "it has not finished" },
      { kind: "start", names: ["api"] },
      { kind: "wait", name: "api", because: "it is warming up" },
      { kind: "start", names: ["proxy"] },
      { kind: "ready" },
    ])
  })

  it("starts a container again only if it has a restart policy, and not for ever", () => {
    const before = { migrate: done, api: healthy }
    expect(step({ ...before, proxy: failed(0) })).toEqual({ kind: "start", names: ["proxy"] })
    expect(step({ ...before, proxy: failed(maxRestarts) })).toEqual({ kind: "fail", name: "proxy" })
    expect(step({ migrate: failed(0) })).toEqual({ kind: "fail", name: "migrate" })
  })

  it("blames a container that has exited, and not the proxy that needs it", () => {
    expect(step({ migrate: done, api: failed(0), proxy: failed(maxRestarts) })).toEqual({
      kind: "fail",
      name: "api",
    })
  })

  it("does not take the exit of a server for a completion", () => {
    expect(step({ migrate: done, api: done })).toEqual({ kind: "fail", name: "api" })
    expect(endedMember(members, (name) => name === "proxy")).toBe("api")
    expect(endedMember(members, (name) => name !== "migrate")).toBeUndefined()
  })
})
