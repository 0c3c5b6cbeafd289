import { expect, it } from "vitest"
import { isProblem } from "../core/conditions/condition.ts"
import type { Application } from "../core/state/application.ts"
import { served } from "../testing/core-scenarios.ts"
import { recordServerConditions } from "./cluster/cluster-conditions.ts"
import { ConditionSet } from "./condition-set.ts"
import { currentConditions, withoutConsequences } from "./current-conditions.ts"

const agents = new Map([
  ["local", { instancesOnly: false }],
  ["spare", { instancesOnly: true }],
])

function problemsWithout(server: string, state: Application): readonly string[] {
  const conditions = new ConditionSet()
  recordServerConditions(
    conditions,
    state,
    { servers: new Map(), problems: { [server]: "no response" } },
    agents,
  )
  conditions.set({ kind: "fence-failed", server }, "no response")
  return withoutConsequences(conditions.all)
    .filter(isProblem)
    .map(({ kind }) => kind)
}

it("counts an unreachable server as a problem only of the applications that need it", () => {
  const { state } = served()
  expect(problemsWithout("local", state)).toEqual(["server-unreachable", "fence-failed"])
  expect(problemsWithout("spare", state)).toEqual([])
  const external = { ...state, regions: [], external: {} } as unknown as Application
  expect(problemsWithout("local", external)).toEqual([])
})

it("does not report a command that only the kill switch stopped", () => {
  expect(withoutConsequences([{ kind: "job-blocked", job: "j", message: "set", suspended: true }])).toEqual(
    [],
  )
})

it("unpacks nothing for an application without conditions, because lists ask about every application", () => {
  const unpacked: string[] = []
  const loop = {
    conditions: new ConditionSet(),
    isClusterUneventful: true,
    ledger: { peek: () => unpacked.push("state") },
    get cluster() {
      unpacked.push("cluster")
      return { servers: new Map(), problems: {} }
    },
  }
  const parts = { clock: { now: () => 0 }, killed: () => false }
  const shared = { parts, leases: {}, budget: { slower: () => undefined } }
  const userErrors = { of: () => new Map(), interventions: () => [] }
  expect(currentConditions("papi", loop as never, shared as never, userErrors as never)).toEqual([])
  expect(unpacked).toEqual([])
})
