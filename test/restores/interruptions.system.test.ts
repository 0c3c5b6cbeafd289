import { describe } from "vitest"
import { postgresBin } from "../support/postgres.ts"
import { testInterruptions } from "./interruptions.ts"
import { sitesForTests } from "./site.ts"

describe.skipIf(!postgresBin)("a restore of PostgreSQL", () => {
  testInterruptions(sitesForTests(postgresBin))
})
