import { expect, it } from "vitest"
import { StreamDeadlines } from "./stream-deadlines.ts"

const serving = (id: string) => [
  {
    route: "shop/prod",
    listen: "127.0.0.1:0",
    salt: "",
    sticky: { by: "none" } as const,
    stable: null,
    drainStreams: 5_000,
    pools: [{ pool: id, weight: 100, instances: [{ id, address: "127.0.0.1:1" }] }],
  },
]

it("closes streams once, counted from the first table without their instance", () => {
  const deadlines = new StreamDeadlines()
  deadlines.apply(serving("old"), 0)
  deadlines.apply(serving("new"), 1_000)
  deadlines.apply(serving("new"), 4_000)
  expect([5_999, 6_001, 20_000].map((now) => deadlines.takeDue(now))).toEqual([[], ["old"], []])
})

it("leaves streams open if their instance gets its traffic back in time", () => {
  const deadlines = new StreamDeadlines()
  for (const [now, id] of ["old", "new", "old"].entries()) deadlines.apply(serving(id), now)
  expect(deadlines.takeDue(20_000)).toEqual(["new"])
})

it("takes a shorter time from the table that removes their instance", () => {
  const deadlines = new StreamDeadlines()
  deadlines.apply(serving("old"), 0)
  deadlines.apply(
    serving("old").map((table) => ({ ...table, drainStreams: 1_000, pools: [] })),
    0,
  )
  expect(deadlines.takeDue(1_001)).toEqual(["old"])
})
