import { describe, expect, it } from "vitest"
import type { Recorded } from "../../bench/false-alarms/recorded.ts"
import { analyzeSplit, isAlarm, type Mode } from "../../bench/false-alarms/split.ts"

const visit = (i: number): Recorded => ({
  client: `visitor${i >> 3}`,
  method: "GET",
  target: `/products/${i % 50}`,
  status: 200,
  bytes: 4_000,
  ms: 8 + (i % 5),
})

/** One client sends two thirds of the requests. */
const withOneClient = (odd: (i: number) => Partial<Recorded>) =>
  Array.from({ length: 2_000 }, (_, i) => (i % 3 ? { ...visit(i), client: "one", ...odd(i) } : visit(i)))

async function alarms(requests: Recorded[], mode: Mode, onCanary?: (request: Recorded) => Recorded) {
  const found = []
  for (let seed = 0; seed < 12; seed++)
    found.push((await analyzeSplit(requests, mode, seed, { onCanary })).find(isAlarm))
  return found.filter((verdict) => verdict !== undefined)
}

describe("a single sticky client", () => {
  it.each([
    ["URLs that return 404", (i: number) => ({ target: `/products/x${i}`, status: 404 })],
    ["URLs that return 500", (i: number) => ({ target: `/products/x${i}`, status: 500 })],
    ["one URL that returns 500", () => ({ target: "/products/-1", status: 500 })],
    ["slow URLs", () => ({ target: "/products/1?export=all", ms: 900 })],
    ["far more than the others", () => ({})],
  ])("cannot stop a release by requesting %s", async (_, odd) => {
    expect(await alarms(withOneClient(odd), "sticky")).toEqual([])
    expect(await alarms(withOneClient(odd), "uncorrected")).not.toEqual([])
  })

  it("does not hide a release that is broken for everyone", async () => {
    for (const broken of [{ status: 404 }, { status: 500 }, { ms: 2_000 }, { bytes: 0 }]) {
      const found = await alarms(
        withOneClient(() => ({})),
        "sticky",
        (request) => ({ ...request, ...broken }),
      )
      expect(found.map(({ kind }) => kind)).toEqual(Array(12).fill("worse"))
    }
  })

  it("counts in full when a URL that works on the baseline fails on the canary", async () => {
    const few = Array.from({ length: 1_000 }, (_, i) => ({ ...visit(0), client: `user${i % 4}` }))
    let compared = 0
    for (let seed = 0; seed < 12; seed++) {
      const [errors] = await analyzeSplit(few, "sticky", seed, {
        onCanary: (request) => ({ ...request, status: 500 }),
      })
      if (!errors?.canary || !errors.control) continue
      compared += 1
      expect(errors.kind).toBe("worse")
    }
    expect(compared).toBeGreaterThan(3)
  })
})
