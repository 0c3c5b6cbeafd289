import { expect, it } from "vitest"
import { evolve } from "../core/evolve.ts"
import type { Application } from "../core/state/application.ts"
import type { Recorded } from "../core/state/events.ts"
import { newest, served } from "../testing/core-scenarios.ts"
import { papiPolicy } from "../testing/core-world.ts"
import { commitStatusesIn } from "./commit-statuses.ts"
import { notificationsFor } from "./notifications.ts"

const commit = "b2".padEnd(40, "0")

/** The statuses of the commit in one context, each by its state and the beginning of its description. */
function statusesOf(context: string, before: Application, events: readonly Recorded[]): readonly string[] {
  let state = before
  return events.flatMap((event) => {
    const statuses = commitStatusesIn(state, [event])
    state = evolve(state, event)
    return statuses
      .filter(({ status }) => status.context === context && status.commit === commit)
      .map(({ status }) => `${status.state}, ${status.description.replace(/:.*/s, "")}`)
  })
}

it("a commit shows its build, and in each region how far its release is", () => {
  const world = served()
  const [state, since] = [world.state, world.events.length]
  world.push("b2", papiPolicy())
  world.allTheWay()
  world.dispatch({ type: "rollback", rollout: newest(world, "prod4").number, reason: "it is slow" })
  world.settle()
  const events = world.events.slice(since)
  expect(statusesOf("immunity/papi", state, events)).toEqual(["pending, is being built", "success, built"])
  expect(statusesOf("immunity/papi/sandbox1", state, events)).toEqual([
    "pending, queued",
    "pending, deploying",
    "success, ok",
  ])
  expect(statusesOf("immunity/papi/prod3", state, events)).toContain("pending, needs a decision")
  expect(statusesOf("immunity/papi/prod4", state, events).slice(-3)).toEqual([
    "success, ok",
    "pending, rolling back",
    "failure, rolled back",
  ])
})

it("events that are stored together leave one status for each region", () => {
  const world = served()
  const [state, since] = [world.state, world.events.length]
  world.push("b2", papiPolicy())
  world.allTheWay()
  const statuses = commitStatusesIn(state, world.events.slice(since)).map(({ status }) => status)
  const regions = statuses.filter(({ context }) => context !== "immunity/papi")
  expect(regions.map(({ context, state }) => `${context} ${state}`)).toEqual(
    ["sandbox1", "sandbox2", "prod3", "prod4"].map((region) => `immunity/papi/${region} success`),
  )
  expect(new Set(statuses.map((status) => status.commit))).toEqual(new Set([commit]))
  expect(regions.at(-1)?.deployment).toMatchObject({ environment: "papi/prod4", production: true })
})

it("only a Git host receives statuses, with a link to the rollout", () => {
  const noticesWith = (channel: string | undefined) => {
    const world = served(papiPolicy({ notify: [{ webhook: "forge", channel, on: [] }] }))
    const [state, since] = [world.state, world.events.length]
    world.push("b2", papiPolicy())
    world.allTheWay()
    return notificationsFor(state, world.events.slice(since))
  }
  expect(noticesWith("teams")).toEqual([])
  for (const channel of ["github", "gitlab", "gitea"]) {
    const notices = noticesWith(channel)
    expect(notices[0]).toMatchObject({ to: "forge", channel, data: { commit, context: "immunity/papi" } })
    expect(notices.at(-1)?.page).toMatch(/^\/a\/papi\/r\/\d+$/)
    expect(new Set(notices.map(({ id }) => id)).size).toBe(notices.length)
  }
})
