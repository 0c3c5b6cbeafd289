import { sumOf } from "../../model/counts.ts"
import type { Finding, Report } from "../../model/finding.ts"
import { countOfNoun } from "../../model/format-numbers.ts"
import { rateOf } from "../../model/proportion.ts"
import type { Counts, Sides } from "../../model/signals.ts"
import type { Instant } from "../../model/time.ts"
import type { Summary } from "../../model/verdict.ts"
import { isRetired } from "../../responses/accepted.ts"
import { serverErrorShare } from "../../responses/outcome-rules.ts"
import { failures, responses, successes } from "../../responses/outcomes.ts"
import { count, responseRules, type States } from "../../responses/rules.ts"
import { excessLogE } from "../unpaired.ts"
import { isRechecked } from "../warmth.ts"
import type { Detector } from "./detector.ts"
import { type Endpoint, isComparable, isSlowdown } from "./endpoints.ts"

export const endpointsReport: Detector = (
  { endpoints: { byName, intervals, at = 0 } },
  { accept, alpha },
) => {
  if (intervals === 0)
    return { findings: [], coverage: "unavailable", summary: "the router reported no requests by endpoint" }
  const all = [...byName.values()]
  const compared = all.filter(isComparable)
  const inService = compared.filter(({ name }) => !isRetired(accept, name))
  const [canary, baseline] = [failureRate(inService, "canary"), failureRate(inService, "baseline")]
  // One endpoint may be removed on purpose; half of the traffic is not, nor is the home page.
  const home = inService.find(({ name }) => name === "GET /")?.total.canary ?? {}
  const isHomeLost = count(home, failures) >= 2 && count(home, successes) === 0
  const isWidespread = isHomeLost || canary.value - baseline.value >= 0.5
  const checked = compared.filter((endpoint) => couldFail(endpoint, alpha))
  return {
    findings: all
      .flatMap((endpoint) => [...endpoint.findings, ...pendingSlowdown(endpoint, at)])
      .map((found) => (isWidespread && found.path === "status" ? { ...found, severity: "failure" } : found)),
    coverage: checked.length > 0 ? "checked" : "too-little-data",
    summary:
      checked.length > 0
        ? `no regression found in ${countOfNoun(checked.length, "endpoint")}`
        : "no endpoint had enough requests on both releases",
    unchecked: gapsOf(all.filter((endpoint) => !checked.includes(endpoint))),
    figures: { unit: "%", canary, baseline },
  }
}

function failureRate(endpoints: readonly Endpoint[], side: keyof Sides<Counts>): Summary {
  const sum = (matches: States): number => sumOf(endpoints, ({ total }) => count(total[side], matches))
  return { value: rateOf({ k: sum(failures), n: sum(responses) }), samples: sum(responses) }
}

/** Keeps the window open for as long as an excused slowdown needs to show again. */
function pendingSlowdown({ excused, findings }: Endpoint, now: Instant): readonly Finding[] {
  if (!excused || !isRechecked(now - excused.at) || findings.some(isSlowdown)) return []
  const because = `${excused.finding.because} while new instances warm up; checking whether it levels off`
  return [{ ...excused.finding, strength: "suspected", isPending: true, logEvidence: 0, because }]
}

/** Whether it would have been proven if all of the canary's requests had failed. */
function couldFail({ total, alphaShare }: Endpoint, alpha: number): boolean {
  const [n, baseline] = [count(total.canary, responses), count(total.baseline, successes)]
  const sides = { canary: { k: n, n }, baseline: { k: 0, n: baseline } }
  return (
    excessLogE([sides], responseRules.serverError.margin) >= -Math.log(alpha * alphaShare * serverErrorShare)
  )
}

/** Writes come first, because a rehearsal sends none. Paths that work on neither release are left out. */
function gapsOf(endpoints: readonly Endpoint[]): Report["unchecked"] {
  const served = ({ total }: Endpoint): number =>
    count(total.canary, successes) + count(total.baseline, successes)
  const isWrite = ({ name }: Endpoint): number => Number(!/^(GET|HEAD|OPTIONS) /.test(name))
  return endpoints
    .filter(
      (endpoint) => served(endpoint) > 0 && !endpoint.findings.some(({ strength }) => strength !== "hint"),
    )
    .sort((a, b) => isWrite(b) - isWrite(a) || served(b) - served(a))
    .map(({ name, total }) => {
      const [canary, baseline] = [count(total.canary, responses), count(total.baseline, successes)]
      const onBaseline = baseline < canary ? ` with ${baseline} on the baseline` : ""
      return { subject: name, because: `${countOfNoun(canary, "request")} compared${onBaseline}` }
    })
}
