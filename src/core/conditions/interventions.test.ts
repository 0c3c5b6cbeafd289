import { expect, it } from "vitest"
import { oneRegion, served } from "../../testing/core-scenarios.ts"
import type { CoreWorld } from "../../testing/core-world.ts"
import { type InterventionCause, reportedFor } from "../model/interventions.ts"
import { reviewAlerts } from "../status/alerts.ts"
import { statusOf } from "../status/status.ts"
import type { Condition } from "./condition.ts"
import { instanceInterventionConditions, interventionConditions } from "./interventions.ts"

const withWorker = (drain?: number) =>
  oneRegion({ processes: [{ name: "jobs", start: "./work", size: 1, drain }] })

function shown({ state: app, now: at }: CoreWorld, conditions: readonly Condition[]) {
  const { presences } = reviewAlerts({ app, conditions, at }, new Map())
  const { changes } = reviewAlerts({ app, conditions, at: at + 61_000 }, presences)
  const { name, sentence, action } = statusOf({ app, conditions, at })
  return { name, text: `${sentence} ${action}`, alerts: changes.length }
}

const ofClients = (cause: InterventionCause, ...routers: readonly (readonly number[])[]) =>
  interventionConditions(
    "prod",
    routers.map((clients) => ({ cause, count: 20, lastAt: 0, clients })),
  )

it.each([
  ["redirect-loop", "Errors", "trustedProxies"],
  ["untrusted-proxy", "Healthy", "trustedProxies"],
  ["overloaded", "Errors", "size"],
  ["no-connections", "Errors", "LimitNOFILE"],
  ["queue-full", "Healthy", "holdRequests"],
  ["response-timeout", "Healthy", "timeouts.response"],
  ["idle-timeout", "Healthy", "timeouts.idle"],
  ["drained", "Healthy", "run.drain"],
  ["memory-limit", "Healthy", "run.memory"],
  ["write-refused", "Healthy", "run.data"],
] as const)("reports %s of several clients as %s, with %s", (cause, name, setting) => {
  const status = shown(served(oneRegion()), ofClients(cause, [1, 2], [2, 3]))
  expect(status).toEqual({ name, text: expect.stringContaining(setting), alerts: name === "Errors" ? 1 : 0 })
  expect(status.text).toMatch(/40 \w+s in prod/)
  expect(status.text).not.toContain("No action is needed")
})

it("raises no alarm for anything that one client causes, however many routers it reaches", () => {
  const world = served(oneRegion())
  const causes = Object.keys(reportedFor).filter((cause) => cause !== "killed") as InterventionCause[]
  const conditions = causes.flatMap((cause) => ofClients(cause, [1], [1], [1]))
  expect(shown(world, conditions)).toMatchObject({ name: "Healthy", alerts: 0 })
  expect(shown(world, ofClients("untrusted-proxy", [1])).text).toContain("No action is needed")
})

it("announces a killed worker with its key, until a release raises that key", () => {
  const world = served(withWorker())
  const [release = "", limit] = [world.stableRelease("prod"), withWorker().run.drain]
  const kill = { app: "papi", region: "prod", release, command: "./work", limit, count: 1, lastAt: 0 }
  const status = () =>
    shown(world, instanceInterventionConditions(world.state, [{ ...kill, cause: "killed" }]))
  expect(status()).toEqual({
    name: "Degraded",
    text: expect.stringMatching(/^1 worker in prod did not exit within .*Raise processes\.jobs\.drain/),
    alerts: 1,
  })
  world.push("b2", withWorker(600_000))
  world.allTheWay()
  expect(status().text).not.toContain("worker")
})
