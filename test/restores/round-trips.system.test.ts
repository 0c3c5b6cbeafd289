import { describe } from "vitest"
import { postgresBin } from "../support/postgres.ts"
import { testCases } from "./cases.ts"
import { sitesForTests } from "./site.ts"

// The suite restores has the other extensions, versions and schemas.
describe.skipIf(!postgresBin)("a restore of PostgreSQL", () => {
  testCases(sitesForTests(postgresBin), ["postgis", "vector"])
})
