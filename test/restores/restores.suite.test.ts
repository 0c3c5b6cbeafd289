import { existsSync, globSync, readFileSync, realpathSync } from "node:fs"
import { basename, join } from "node:path"
import { describe, expect, it } from "vitest"
import { progress } from "../support/steps.ts"
import { suiteOption } from "../support/suite-options.ts"
import { testCases } from "./cases.ts"
import { testInterruptions } from "./interruptions.ts"
import { roundTrip, writes } from "./round-trip.ts"
import { admin, sitesForTests } from "./site.ts"

// Flags: --schemas FOLDER, with a *.sql file for each further schema to restore.

function binOf(version: number): string | undefined {
  const bin = `node_modules/.cache/postgresql-${version}/bin`
  return existsSync(bin) ? realpathSync(bin) : undefined
}

// Immunity uses the newest programs that it finds, also for an older server.
process.env.PATH = `${process.env.PATH}:${binOf(18)}`
const schemas = globSync(join(suiteOption("schemas") ?? "/nonexistent", "*.sql")).sort()

describe.each([
  [12, ["vector"]],
  [18, ["unaccent"]],
])("a restore of PostgreSQL %i", (version, without) => {
  describe.skipIf(!binOf(version))("", () => {
    const open = sitesForTests(binOf(version))
    testCases(open, without)
    testInterruptions(open)

    for (const file of schemas)
      it(`with the schema ${basename(file)} is exact or refused`, async () => {
        const [site, text] = [await open(), readFileSync(file, "utf8")]
        site.load([...text.matchAll(/^CREATE EXTENSION [^;]*;/gim)].join("\n"), admin)
        const errors = site.load(text)
        site.sql(`${writes(1)} ANALYZE`)
        const size = site.sql(
          "SELECT count(*) || ' tables, ' || count(*) FILTER (WHERE reltuples > 0) || ' with rows' FROM pg_class WHERE relkind = 'r' AND relowner = 'shop'::regrole",
        )
        const refusals = await roundTrip(site)
        progress(
          `${version} ${basename(file)}: ${size}, ${errors} statements not loaded, refusals: ${JSON.stringify(refusals)}`,
        )
      })
  })
})

describe.skipIf(!binOf(9))("PostgreSQL 9.5", () => {
  const open = sitesForTests(binOf(9))
  it("is refused", async () => {
    expect(await roundTrip(await open())).toEqual({
      snapshot: expect.stringContaining("upgrade it to PostgreSQL 12"),
    })
  })
})
