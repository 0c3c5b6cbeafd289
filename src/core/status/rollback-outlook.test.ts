import { describe, expect, it } from "vitest"
import { readPolicy } from "../../config/read-policy.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import type { Policy } from "../model/policy.ts"
import { prod, tried, trying } from "../rollout/migration.fixture.ts"
import type { JobOutcome } from "../state/input.ts"
import { rollbackOutlook, rollbackOutlookOf } from "./rollback-outlook.ts"

function policyOf(keys: string, region = ""): Policy {
  const text = `version: 1\napp: shop\nstart: node server.js\n${keys}\nregions:\n  - { name: production, listen: 8080, ${region} }\n`
  const read = readPolicy(text, { file: "immunity.yaml" })
  if ("problems" in read) throw new Error(JSON.stringify(read.problems))
  return read.policy
}

it.each([
  ["", "", true, /^a bad release would be rolled back automatically$/],
  ["", "strategy: recreate", true, /would be rolled back automatically$/],
  ["release: { run: migrate, copy: true }", "", true, /unless it has a migration/],
  ["release: migrate\nmigrations: { paths: [db/*] }", "", true, /unless .* irreversible/],
  ["release: migrate", "", false, /release command may have changed the data\. Set release\.copy/],
  ["autonomy: { rollback: manual }", "", false, /autonomy\.rollback is not auto\. Change that/],
  ["signals: { history: false }", "", false, /signals\.history is off\. Set it/],
  ["", "watch: 0s", false, /production has no watch\. Give/],
])(
  "tells from a file with %j and %j whether a release would be rolled back",
  (keys, region, isAutomatic, sentence) => {
    expect(rollbackOutlookOf(policyOf(keys, region))).toEqual({
      isAutomatic,
      sentence: expect.stringMatching(sentence),
    })
  },
)

describe("the live release", () => {
  function live(outcome?: JobOutcome) {
    const { world, end, save, jobs } = trying({
      signals: policyOf("").signals,
      decisions: policyOf("").decisions,
      run: { ...papiPolicy().run, keep: 0 },
      regions: [{ ...prod, watch: 12 * 3_600_000 }],
    } as Partial<Policy>)
    if (outcome) end(outcome)
    if (outcome && jobs().length > 0) save()
    return { world, outlook: () => rollbackOutlook(world.state, world.now) }
  }

  it("has nothing to return to if it is the first", () => {
    expect(live().outlook()).toMatchObject({
      isAutomatic: false,
      sentence: expect.stringContaining("first release"),
    })
  })

  it("would be rolled back if it has migrated nothing", () => {
    expect(live(tried("unchanged")).outlook()).toEqual({
      isAutomatic: true,
      sentence: "b200000 would be rolled back automatically if it failed",
    })
  })

  it("would stay after a migration that is not known to be compatible", () => {
    expect(live(tried("unknown")).outlook()).toEqual({
      isAutomatic: false,
      sentence: expect.stringMatching(/a100000 may not fit the data .* migrations\.paths/),
    })
  })

  it("would be rolled back only for an hour if the previous release cannot start again", () => {
    const { world, outlook } = live({ ...tried("compatible"), unsafeStart: "fails" } as JobOutcome)
    expect(outlook()).toEqual({
      isAutomatic: true,
      sentence: expect.stringMatching(
        /only while the previous release keeps running, until .* failed to start/,
      ),
    })
    world.turn(3_600_000)
    world.settle()
    expect(outlook()).toEqual({
      isAutomatic: false,
      sentence: expect.stringMatching(/failed to start .* release command/),
    })
  })
})
