import type { Finding } from "../../model/finding.ts"
import { formatCount } from "../../model/format-numbers.ts"
import { signalTable } from "../../model/signal-table.ts"
import type { ResourceSample } from "../../model/signals.ts"
import type { Detector } from "../signals/detector.ts"
import {
  atSameAgeAndLoad,
  change,
  highest,
  quarters,
  type ResourcesState,
  resourceReport,
  type Samples,
} from "../signals/resources.ts"
import { mayBeFilling } from "../warmth.ts"
import { isLeak, isSteady } from "./leak.ts"

/** Leaks during a rollout, against the previous release's start. It has no hints, as every young process grows. */
export const memoryReport: Detector = ({ resources }, { allowsColdStart }) => {
  const report = resourceReport(resources, {
    quantity: "memoryBytes",
    rule: signalTable.memory_growth.rules.growth,
    unit: "MB",
    value: levelOf,
    excess: describeLeak,
    summary: (level) => `no leak found: at most ${formatCount(level)} MB per instance`,
  })
  const isFilling = (samples: Samples): boolean => mayBeFilling(change(samples, "age"), grownBy(samples))
  return allowsColdStart && resources.canary.every(isFilling)
    ? { ...report, findings: report.findings.map(awaitLevelling) }
    : report
}

const awaitLevelling = (found: Finding): Finding => ({
  ...found,
  strength: "suspected",
  isPending: true,
  because: `${found.because}; checking whether it levels off after the warm-up`,
})

function describeLeak(samples: Samples, { baseline, previous }: ResourcesState): string | undefined {
  const [amount, level] = [grownBy(samples), levelOf(samples)]
  const floors = [...quarters(samples).map((part) => Math.min(...part.map(megabytes))), level]
  const earlier = atSameAgeAndLoad(previous, samples)
  if (!isSteady({ amount, floors }) || (!earlier && baseline.length === 0)) return undefined
  const warmedUp = highest(baseline, peakOf)
  const usual = {
    growth: highest(earlier ? [earlier, ...baseline] : baseline, growthOf),
    // Without a record of the previous release's start, a young process may grow a little beyond an old one.
    headroom: earlier ? 0 : 1.25 * warmedUp - megabytes(samples[0]),
  }
  if (!isLeak("memory", amount, usual)) return undefined
  const found = `memory grew steadily by ${formatCount(amount)} MB in ${formatCount(change(samples, "age") / 1_000)}s and ${formatCount(change(samples, "requests"))} requests`
  return earlier
    ? `${found} (previous release at the same age and load: ${formatCount(growthOf(earlier))} MB)`
    : `${found}, to ${formatCount(level)} MB (baseline at most ${formatCount(warmedUp)} MB)`
}

const megabytes = (sample: ResourceSample | undefined): number => (sample?.memoryBytes ?? 0) / 1024 ** 2
const levelOf = (samples: Samples): number => megabytes(samples.at(-1))
const peakOf = (samples: Samples): number => Math.max(...samples.map(megabytes))
const grownBy = (samples: Samples): number => levelOf(samples) - megabytes(samples[0])
const growthOf = (samples: Samples): number => peakOf(samples) - megabytes(samples[0])
