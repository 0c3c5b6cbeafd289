import { describe } from "vitest"
import { postgresBin } from "../support/postgres.ts"
import { sampled } from "../support/sweep.ts"
import { testCases } from "./cases.ts"
import { sitesForTests } from "./site.ts"

const sample = [
  "a role without CREATEDB",
  "many kinds of objects",
  "forced row security",
  "an administrator's view of its table",
  "a tenant who signs up after the snapshot",
  "PgBouncer for transactions, and a direct address",
]

// The suite restores has the other extensions, versions and schemas.
describe.skipIf(!postgresBin)("a restore of PostgreSQL", () => {
  testCases(sitesForTests(postgresBin), ["postgis", "vector"], (names) =>
    sampled(names, (name) => sample.includes(name)),
  )
})
