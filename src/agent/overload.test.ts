import { expect, it } from "vitest"
import { Overload } from "./overload.ts"

it("reports an overload for five minutes, and again only after the load has fallen clearly", () => {
  let minute = 0
  let load = 0
  const overload = new Overload({ mono: () => minute * 60_000 }, () => load, 2)
  const reports = [4, 30, 30, 15, 30, 30, 30, 15, 30, 4, 30].map((next) => {
    minute++
    load = next
    return overload.current() ?? "-"
  })
  expect(reports.join(" ")).toBe("- 30 30 - 30 30 - - - - 30")
})
