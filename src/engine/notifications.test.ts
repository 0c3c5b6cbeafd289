import { expect, it } from "vitest"
import { atProd3, served } from "../testing/core-scenarios.ts"
import { papiPolicy } from "../testing/core-world.ts"
import { notificationsFor } from "./notifications.ts"

it("a removal notification names the application, actor and reason", () => {
  const world = served(papiPolicy({ notify: [{ webhook: "https://a.example", on: ["removal"] }] }))
  const before = { state: world.state, events: world.events.length }
  world.dispatch({ type: "remove-app", reason: "nobody uses it" })
  const notices = notificationsFor(before.state, world.events.slice(before.events))
  expect(notices).toMatchObject([
    {
      to: "https://a.example",
      type: "app-removed",
      text: "papi: app removed by Mira: nobody uses it",
      page: "/a/papi/timeline",
    },
  ])
})

it("a notification links to the rollout, or to the application for a lock", () => {
  const policy = papiPolicy({ notify: [{ webhook: "https://a.example", on: ["rollback", "lock"] }] })
  const { world, rollout } = atProd3(policy)
  const { state } = world
  const since = world.events.length
  const { number } = rollout()
  world.dispatch({ type: "rollback", rollout: number, reason: "it is slow" })
  world.dispatch({ type: "lock", region: undefined, reason: "an incident" })
  const pages = notificationsFor(state, world.events.slice(since)).map(({ type, page }) => [type, page])
  expect(pages).toContainEqual(["abort-started", `/a/papi/r/${number}`])
  expect(pages).toContainEqual(["locked", "/a/papi"])
})

it.each(["halt", "rollback"] as const)("a %s and its lock are one notification", (type) => {
  const all = ["halt", "rollback", "lock"] as const
  const notify = [
    { webhook: "all", on: all },
    { webhook: "locks", on: ["lock"] as const },
    { webhook: "events", on: all, states: false as const },
  ]
  const { world, rollout } = atProd3(papiPolicy({ notify }))
  const [state, since] = [world.state, world.events.length]
  world.dispatch({ type, rollout: rollout().number, reason: "it is slow" })
  const notices = notificationsFor(state, world.events.slice(since))
  expect(notices.map(({ to }) => to)).toEqual(["all", "events", "locks", "events"])
  expect(notices[0]?.text).toContain("Status: Locked")
})

it("a notification describes the pipeline after its events", () => {
  const { world, rollout } = atProd3(
    papiPolicy({ notify: [{ webhook: "https://a.example", on: ["rollback"] }] }),
  )
  const { state } = world
  const since = world.events.length
  world.dispatch({ type: "rollback", rollout: rollout().number, reason: "it is slow" })
  expect(notificationsFor(state, world.events.slice(since))).toMatchObject([
    { type: "abort-started", pipeline: "sandbox1 ok > sandbox2 ok > prod3 rolling back > prod4" },
  ])
})

it("a failed build and an invalid immunity.yaml are notified with their reasons", () => {
  const world = served(papiPolicy({ notify: [{ webhook: "https://a.example", on: ["hold"] }] }))
  const { state } = world
  const since = world.events.length
  world.push("b2", papiPolicy())
  const building = world.state.commits.at(-1)?.state
  const job = building?.name === "building" ? building.job : ""
  world.dispatch({ type: "job-ended", job, outcome: { kind: "failed", because: "no compiler" } }, "immunity")
  const details = { subject: "a slip", author: "Ana", email: "ana@example.com", committedAt: 0, changed: [] }
  const config = { problems: ["immunity.yaml:3:1 C101 unknown key"] }
  world.dispatch({ type: "commit-seen", commit: "c3".padEnd(40, "0"), ...details, config }, "immunity")
  expect(
    notificationsFor(state, world.events.slice(since)).map(({ text }) => text.split(". Status: ")[0]),
  ).toEqual([
    "papi: commit b200000 could not be built: no compiler",
    "papi: commit c300000 was rejected: immunity.yaml:3:1 C101 unknown key",
  ])
})

it("a certificate problem is notified as a hold, with its cause and fix", () => {
  const world = served(papiPolicy({ notify: [{ webhook: "https://a.example", on: ["hold"] }] }))
  const { state } = world
  const since = world.events.length
  const problem = "shop.test has no certificate yet: refused. Fix that"
  const certificates = [{ host: "shop.test", problem }]
  const servers = [{ server: "local", instances: [], routes: {}, released: [], certificates }]
  world.dispatch({ type: "observed", servers }, "immunity")
  expect(notificationsFor(state, world.events.slice(since))).toMatchObject([
    { type: "certificate-failing", text: expect.stringContaining(`papi: ${problem}`) },
  ])
})
