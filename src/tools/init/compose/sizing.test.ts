import { expect, it } from "vitest"
import { memoryNeeded } from "../../../core/model/job-memory.ts"
import { megabyte } from "../../../lib/free-memory.ts"
import { postgres, proposed, web } from "./product.fixture.ts"
import { sizingFor } from "./sizing.ts"

const build = memoryNeeded("build") / megabyte

// With its growth, a region needs 600 MB for each group, 150 MB for the workers and 100 MB for the service.
it.for([
  [1_449, false, false, false],
  [1_450, true, false, false],
  [2_049 + build, true, false, false],
  [2_050 + build, true, true, false],
  [4_099 + build, true, true, false],
  [4_100 + build, true, true, true],
] as const)("decides what fits into %i MB", ([free, overlaps, keepsPrevious, hasSandbox]) => {
  const footprint = { group: 400 * megabyte, workers: 100 * megabyte, services: 1 }
  expect(sizingFor(footprint, free * megabyte)).toEqual({ overlaps, keepsPrevious, hasSandbox })
})

it("writes one region with one copy for a small server, and says why", () => {
  const { written, file } = proposed({ web, db: postgres }, {}, { memory: 500 * megabyte })
  expect(written).toMatchObject({ run: { keep: 0 }, regions: [{ name: "production", strategy: "recreate" }] })
  expect(file).toContain("No sandbox, because the server's memory does not hold one")
})
