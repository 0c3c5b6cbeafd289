import { describe, expect, it } from "vitest"
import type { Seen } from "./traffic.ts"
import { unexplainedFailures } from "./unexplained-failures.ts"

const request = (more: Partial<Seen>): Seen => ({
  at: 100_000,
  ms: 20,
  ok: false,
  release: undefined,
  router: "socket hang up",
  pool: undefined,
  ...more,
})
const blame = { pool: "r9", crashes: [101_000], isSilent: true }

describe("a request that failed", () => {
  it("is attributed to traffic switching if no instance caused it", () => {
    const own = request({ router: "no-instance", pool: "r1" })
    expect(unexplainedFailures([own, request({ release: "abc" }), request({ pool: "r9" })], blame)).toEqual([
      own,
    ])
  })

  it("is attributed to a crashed instance if the router closes the connection without a response", () => {
    expect(unexplainedFailures([request({})], blame)).toEqual([])
    const before = request({ at: 90_000 })
    const after = request({ at: 101_500 })
    const reported = request({ router: "reset", pool: "r1" })
    const refused = request({ router: "connect ECONNREFUSED" })
    expect(unexplainedFailures([before, after, reported, refused], blame)).toEqual([
      before,
      after,
      reported,
      refused,
    ])
    expect(unexplainedFailures([request({})], { ...blame, isSilent: false })).toHaveLength(1)
    expect(unexplainedFailures([request({})], { ...blame, crashes: [] })).toHaveLength(1)
  })
})
