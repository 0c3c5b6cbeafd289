import type { RolloutNumber } from "../model/ids.ts"
import type { History, PastRollout } from "./history.ts"

/** How often something was right, with the number of cases behind it. */
export type Rate = { readonly right: number; readonly of: number }

/** The record of one metric over all releases whose truth is known, and those that wait for it. */
export type MetricRecord = {
  readonly metric: string
  /** Rollouts that it called worse. */
  readonly accused: number
  /** Of these, the releases that were bad; those without a known truth are left out. */
  readonly precision: Rate
  /** Of the bad releases that it measured, those that it called worse. */
  readonly recall: Rate
  readonly measured: number
  /** Rollouts in which it never had data. */
  readonly blind: number
  readonly proposal?: Proposal | undefined
}

/** A more tolerant setting for a metric that raises false alarms. */
export type Proposal = {
  /** A line for the metric in immunity.yaml. */
  readonly line: string
  /** False alarms that it would have avoided. */
  readonly spares: readonly RolloutNumber[]
  /** Bad releases that it would have missed. */
  readonly misses: readonly RolloutNumber[]
}

/** False alarms from which on a milder setting is proposed. */
const fewestWrong = 2

/** One record a metric, those that were most often wrong first. */
export function metricRecords({ rollouts }: Pick<History, "rollouts">): readonly MetricRecord[] {
  const names = new Set(rollouts.flatMap((past) => Object.keys(past.metrics)))
  const records = [...names].map((metric): MetricRecord => {
    const relevant = rollouts.filter((past) => past.metrics[metric] !== undefined)
    const measured = relevant.filter((past) => past.metrics[metric]?.hadData)
    const flagged = measured.filter((past) => past.metrics[metric]?.accusedAt !== undefined)
    const right = flagged.filter(({ truth }) => truth?.bad === true)
    const wrong = flagged.filter(({ truth }) => truth?.bad === false)
    return {
      metric,
      accused: flagged.length,
      precision: { right: right.length, of: right.length + wrong.length },
      recall: { right: right.length, of: measured.filter(({ truth }) => truth?.bad === true).length },
      measured: measured.length,
      blind: relevant.length - measured.length,
      proposal: wrong.length < fewestWrong ? undefined : milder(metric, right, wrong),
    }
  })
  const wrongIn = ({ precision }: MetricRecord) => precision.of - precision.right
  return records.sort((a, b) => wrongIn(b) - wrongIn(a) || (a.metric < b.metric ? -1 : 1))
}

/** A tolerance above all false alarms where most true ones exceed it, else an advisory role. */
function milder(
  metric: string,
  right: readonly PastRollout[],
  wrong: readonly PastRollout[],
): Proposal | undefined {
  const excess = (past: PastRollout) => past.metrics[metric]?.excess ?? Number.POSITIVE_INFINITY
  const tolerated = Math.ceil(Math.max(...wrong.map(excess)) * 20) / 20
  const missed = right.filter((past) => excess(past) <= tolerated)
  const numbers = (rollouts: readonly PastRollout[]) => rollouts.map(({ rollout }) => rollout)
  if (tolerated <= 1 && missed.length * 2 < right.length)
    return {
      line: `tolerate: ${Math.round(tolerated * 100)}%`,
      spares: numbers(wrong),
      misses: numbers(missed),
    }
  // A metric that is right more often than not keeps its say.
  if (right.length > wrong.length) return undefined
  return { line: "critical: false", spares: numbers(wrong), misses: numbers(right) }
}
