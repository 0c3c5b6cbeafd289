import { expect, it } from "vitest"
import { allInstances, type RouterCounters } from "../ports/counters.ts"
import { UnattributedRequests } from "./unattributed-requests.ts"

const counted = (requests: number) => ({ requests, bad: 0, latency: [] })
const reading = (total: number, pool: number): RouterCounters => ({
  boot: "1",
  at: 0,
  routes: {
    shop: { all: counted(total), pools: { r1: { [allInstances]: counted(pool) } }, mirror: undefined },
  },
})

function rejected(...readings: RouterCounters[]): boolean[] {
  const requests = new UnattributedRequests()
  return readings.map((one) => "blind" in requests.check(one, "shop"))
}

it("reports no data from when only the route counts requests until a pool does", () => {
  expect(rejected(reading(0, 0), reading(900, 0), reading(900, 0), reading(901, 1))).toEqual([
    false,
    true,
    true,
    false,
  ])
})

it("accepts an idle route whose requests went to earlier releases", () => {
  expect(rejected(reading(900, 0), reading(900, 0))).toEqual([false, false])
})
