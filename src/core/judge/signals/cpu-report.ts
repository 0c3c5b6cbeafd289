import { formatPercent } from "../../model/format-numbers.ts"
import { signalTable } from "../../model/signal-table.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Duration } from "../../model/time.ts"
import type { Detector } from "./detector.ts"
import {
  atSameAgeAndLoad,
  change,
  highest,
  quarters,
  type ResourcesState,
  resourceReport,
  type Samples,
} from "./resources.ts"

const { sustained, cpuFactor, cpuSlack } = thresholds.resources

export const cpuReport: Detector = ({ resources }) =>
  resourceReport(resources, {
    quantity: "cpuSeconds",
    rule: signalTable.cpu_usage.rules.usage,
    unit: "%",
    value: (samples) => cores(recent(samples)),
    excess: (samples, state) => {
      const usage = quarters(recent(samples)).map(ownUsage)
      // Usage that is still falling is a compiler or a cache warming up.
      const isFalling = (usage.at(-1) ?? 0) < 0.7 * (usage[0] ?? 0)
      return isFalling ? undefined : describeExcess(recent(samples), Math.min(...usage), state)
    },
    hint: (samples, state) => {
      const window = recent(samples, sustained / 4)
      return describeExcess(window, ownUsage(window), state)
    },
    summary: (usage) => `no sustained increase found: at most ${formatPercent(usage)} of a core per instance`,
  })

/** Undefined if the usage is tolerated, or nothing is known about the previous release's. */
function describeExcess(
  window: Samples,
  usage: number,
  { baseline, previous }: ResourcesState,
): string | undefined {
  const references = [...baseline.map((one) => recent(one)), atSameAgeAndLoad(previous, window) ?? []].filter(
    ({ length }) => length > 1,
  )
  const load = (samples: Samples): number => (change(samples, "requests") + 1) / change(samples, "age")
  const expected = highest(
    references,
    (samples) => cores(samples) * Math.max(1, load(window) / load(samples)),
  )
  if (references.length === 0 || !(usage > cpuFactor * expected + cpuSlack)) return undefined
  const seconds = Math.round(change(window, "age") / 1_000)
  return `an instance used ${formatPercent(cores(window))} of a core for ${seconds}s (previous release at the same load: at most ${formatPercent(expected)})`
}

function recent(samples: Samples, length: Duration = sustained): Samples {
  const since = (samples.at(-1)?.age ?? 0) - length
  const first = samples.findLastIndex(({ age }) => age <= since)
  return samples.slice(Math.max(0, first))
}

const perSecond = (samples: Samples, quantity: "cpuSeconds" | "repeatedSeconds"): number =>
  (1_000 * Math.max(0, change(samples, quantity))) / Math.max(1, change(samples, "age"))

const cores = (samples: Samples): number => perSecond(samples, "cpuSeconds")

const ownUsage = (samples: Samples): number => cores(samples) - perSecond(samples, "repeatedSeconds")
