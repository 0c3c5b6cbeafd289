import { expect, it } from "vitest"
import type { RouteSpec } from "../../core/state/effects.ts"
import type { RouterState } from "../../ports/router.ts"
import { served } from "../../testing/core-scenarios.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import { serverWith } from "../../testing/observed.ts"
import { certificateConditions } from "./cluster-conditions.ts"
import { factsFor } from "./cluster-view.ts"

it("the end of a job is ignored while servers are ahead: a rollout with a number in use might begin", () => {
  const core = served()
  core.push("c0ffee", papiPolicy())
  const [job] = core.state.commits.flatMap(({ state }) => (state.name === "building" ? [state.job] : []))
  if (job === undefined) throw new Error("nothing is being built")
  const outcomeOf = (instance: string) => {
    const outcome = { kind: "failed", because: "no disk" } as const
    const local = {
      ...serverWith("local", [instance]),
      jobs: [{ id: job, app: "papi", state: "ended", startedAt: 0, outcome } as const],
    }
    const world = { servers: new Map([["local", local]]), problems: {} }
    return factsFor(core.state, world, new Map(), []).map(({ type }) => type)
  }
  const { nextRollout } = core.state
  expect(outcomeOf(`papi-prod3-r${nextRollout - 1}-1`)).toEqual(["job-ended", "observed"])
  expect(outcomeOf(`papi-prod3-r${nextRollout}-1`)).toEqual(["observed"])
})

it("a certificate problem affects only its host's application, and is an error after expiry", () => {
  const problem = { host: "shop.test", from: 0, until: 1_000, problem: "it is not renewed" }
  const route = (hosts: readonly string[]) => ({
    epoch: 1,
    generation: 1,
    routes: [{ hosts, pools: [] } as unknown as RouteSpec],
  })
  const router: RouterState = {
    pid: 1,
    apps: { papi: route(["shop.test"]), other: route(["other.test"]) },
    listeners: {},
    inFlight: {},
    released: [],
    certificateTroubles: [problem],
    degraded: undefined,
  }
  const world = { servers: new Map([["local", { ...serverWith("local", []), router }]]), problems: {} }
  expect(certificateConditions("papi", world, 999)).toEqual([
    { kind: "certificate-expiring", host: "shop.test", message: problem.problem },
  ])
  expect(certificateConditions("papi", world, 1_000)).toEqual([
    { kind: "certificate-missing", host: "shop.test", message: problem.problem },
  ])
  expect(certificateConditions("other", world, 999)).toEqual([])
  expect(factsFor(served().state, world, new Map(), [])).toMatchObject([
    { type: "observed", servers: [{ certificates: [problem] }] },
  ])
})
