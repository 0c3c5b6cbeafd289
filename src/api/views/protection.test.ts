import { describe, expect, it } from "vitest"
import type { Policy, RegionPolicy } from "../../core/model/policy.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import { lostProtection } from "./protection.ts"

const before = papiPolicy({
  metrics: [
    {
      name: "error_rate",
      source: { type: "router" },
      kind: "error-proportion",
      worse: "up",
      critical: true,
      tolerateRatio: 0.1,
      tolerateDelta: 0,
    },
  ],
  hooks: [{ name: "board", stage: "before-traffic", timeout: 1_000, webhook: "board" }],
})
const lost = (change: Partial<Policy>) => lostProtection(before, { ...before, ...change })
const at = (name: string, change: Partial<RegionPolicy>) =>
  lost({
    regions: before.regions.map((region) => (region.name === name ? { ...region, ...change } : region)),
  })

describe("the protection that a change of immunity.yaml takes away", () => {
  it("is empty for an equivalent or stricter policy", () => {
    const stored = JSON.parse(JSON.stringify({ ...before, decisions: undefined })) as Policy
    const { rules, ...others } = before.decisions
    expect(lostProtection(before, { ...stored, decisions: { rules, ...others } })).toEqual([])
    expect(at("prod4", { gate: { expires: 1, notAuthor: true }, bake: 600_000 })).toEqual([])
    expect(lost({ build: { ...before.build, command: "make" } })).toEqual([])
  })

  it.each([
    [{ gate: undefined }, "`prod3`: releases no longer require approval."],
    [{ compare: undefined }, "`prod3`: releases are no longer compared with a baseline."],
    [{ bake: 0 }, "`prod3`: the bake time is 0s instead of 1m."],
    [{ tests: [] }, "`prod3`: the test `test` no longer runs there."],
    [{ production: false }, "`prod3` no longer counts as production."],
    [{ strategy: "blue-green" as const }, "`prod3`: the first step receives 100% of traffic instead of 25%."],
  ])("names the region and what it loses: %j", (change, sentence) => {
    expect(at("prod3", change)).toEqual([sentence])
  })

  it("lists application-wide losses, with untrusted text as code", () => {
    expect(
      lost({
        hooks: [],
        metrics: before.metrics.map((metric) => ({ ...metric, tolerateRatio: 0.5 })),
        autonomy: { ...before.autonomy, rollback: "manual" },
        lock: { ...before.lock, on: ["halt"] },
        rollback: { ...before.rollback, irreversible: [] },
        drift: "report",
      }),
    ).toEqual([
      "The metric `error_rate` has a higher tolerance.",
      "The hook `board` is removed.",
      "A bad release requires approval before it is rolled back.",
      "Deployments are no longer locked after a rollback.",
      "Changes to `db/migrate/**` no longer count as irreversible.",
      "Modified instances are reported but no longer replaced.",
    ])
    const window = { name: "a`@ana", spans: [], when: "", zone: "UTC" }
    expect(lostProtection({ ...before, freeze: [window] }, before)).toEqual([
      "The freeze `a'@ana` is removed.",
    ])
  })
})
