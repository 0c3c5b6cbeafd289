import { expect, it } from "vitest"
import { entryOf } from "../../api/views/rollout-view.ts"
import { notificationsFor } from "../../engine/notifications.ts"
import { atProd3 } from "../../testing/core-scenarios.ts"
import { papiPolicy, verdict } from "../../testing/core-world.ts"
import { decodeEvent, encodeEvent } from "./stored-names.ts"

const policy = (compare: object, hook: object, then: string) => ({
  regions: [{ name: "staging" }, { name: "production", compare }],
  hooks: [hook, { name: "script", command: "true" }],
  surge: { budget: 1, then },
  run: { env: { ask: "a user's name", webhook: "blind" } },
})

it.each<readonly unknown[]>([
  [
    { type: "looked", look: { number: 1 } },
    { type: "evaluated", evaluation: { number: 1 } },
  ],
  [{ type: "hook-asked" }, { type: "hook-called" }],
  [{ type: "hook-answered" }, { type: "hook-responded" }],
  [{ type: "answers-accepted" }, { type: "responses-accepted" }],
  [{ type: "answers-withdrawn" }, { type: "responses-withdrawn" }],
  [{ type: "room-lacking" }, { type: "capacity-lacking" }],
  ...[
    ["blind", "no-data"],
    ["sick-world", "baseline-unhealthy"],
    ["no-room", "no-capacity"],
    ["halted", "halted"],
  ].map((pair) => pair.map((why) => ({ type: "held", hold: { why } }))),
  [
    { type: "commit-found", policy: policy({ blindLimit: 5, undecided: "ask" }, { ask: "board" }, "ask") },
    {
      type: "commit-found",
      policy: policy({ noDataTimeout: 5, undecided: "approve" }, { webhook: "board" }, "approve"),
    },
  ],
])("translates the stored event %j in both directions", (stored, current) => {
  expect(decodeEvent(stored)).toStrictEqual(current)
  expect(encodeEvent(decodeEvent(stored))).toStrictEqual(stored)
})

it.each<unknown>([
  null,
  { type: "from-the-future" },
  { type: "held" },
  { type: "commit-found", policy: { regions: 7 } },
])("leaves the unreadable event %j unchanged", (stored) => {
  expect(decodeEvent(stored)).toStrictEqual(stored)
})

it("publishes stored names in webhooks and in the timeline", () => {
  const { world } = atProd3(papiPolicy({ notify: [{ webhook: "team", on: ["hold"] }] }))
  const [before, known] = [world.state, world.events.length]
  world.evaluate([verdict("nodata", true)])
  const events = world.events.slice(known)
  expect(notificationsFor(before, events)).toMatchObject([{ type: "held", data: { hold: { why: "blind" } } }])
  const timeline = events.map((event) =>
    entryOf({ ...event, stream: "papi", version: 1, sequence: 1, hash: "" }),
  )
  expect(timeline.map(({ type }) => type)).toEqual(["looked", "held"])
})
