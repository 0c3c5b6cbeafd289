import { type Gap, noBaseline } from "../model/finding.ts"
import { historyName } from "../model/signal-table.ts"
import { judgedSignals } from "../model/signals.ts"
import { thresholds } from "../model/thresholds.ts"
import type { DifferingPath } from "../model/verdict.ts"
import { acceptedChanges, describePath, widespreadEntries } from "../releases/intended-changes.ts"
import { acceptEntry, isAccepted } from "../responses/accepted.ts"
import { mayExposeData } from "../responses/trait-rules.ts"
import { queuedChecks } from "../rollout/queued-checks.ts"
import type { Application } from "../state/application.ts"
import { crashCount } from "../state/crashes.ts"
import { type Rollout, regionPolicy, type Stage, type StageResult } from "../state/rollout.ts"

/** The analysis of a whole rollout, as the CLI, the dashboard and notifications report it. */
export type Account = {
  /** Proven findings first. */
  readonly found: readonly AccountFinding[]
  /** Entries of `accept` for changes that several endpoints share. They also cover endpoints not listed. */
  readonly widespread: readonly string[]
  /** Findings that are too weak to act on. */
  readonly hints: readonly string[]
  /** `names`: the metrics, signals or endpoints to which the reason applies. */
  readonly unchecked: readonly { readonly names: readonly string[]; readonly because: string }[]
  readonly checked: readonly { readonly stage: Stage; readonly signal: string; readonly because: string }[]
}

export type AccountFinding = {
  /** A stage of the analysis, or that of a queued check. */
  readonly stage: string
  /** The name of a signal or a metric. */
  readonly signal: string
  readonly state: DifferingPath["state"]
  readonly because: string
  /** The entry of `accept` that accepts exactly this; absent if it cannot be accepted. */
  readonly entry?: string | undefined
  readonly mayExposeData?: boolean | undefined
}

type Result = StageResult["verdicts"][number]

const states: readonly AccountFinding["state"][] = ["proven", "suspected", "accepted"]

export function accountOf(app: Application, rollout: Rollout): Account {
  const { earlierStages = [], lastEvaluation } = rollout
  const stages = lastEvaluation ? [...earlierStages, lastEvaluation] : earlierStages
  const accept = acceptedChanges(app, rollout)
  const all = [
    ...foundInQueue(app, rollout),
    ...stages.flatMap(({ stage, verdicts }) => verdicts.flatMap((one) => foundIn(stage, one, accept))),
  ]
  // A later stage has the last word on a change.
  const found = [...new Map(all.map((one) => [one.entry ?? one.signal, one])).values()]
  const hints = stages.flatMap((stage) => stage.hints?.map(({ because }) => because) ?? [])
  const open = lastEvaluation?.verdicts.flatMap(({ paths = [] }) =>
    paths.filter((path) => !isAccepted(accept, path)),
  )
  const gaps: readonly Omit<Gap, "coverage">[] = [
    ...queuedChecks.flatMap((check) =>
      check.gaps(app, rollout).map((because) => ({ signal: check.name, because })),
    ),
    ...gapsIn(rollout, stages),
  ]
  return {
    found: found.toSorted((a, b) => states.indexOf(a.state) - states.indexOf(b.state)),
    widespread: widespreadEntries(open ?? []),
    hints: [...new Set(hints)].filter((hint) => !found.some(({ because }) => hint === because)),
    unchecked: [...Map.groupBy(gaps, ({ because }) => because)].map(([because, same]) => ({
      names: same.map(({ signal, subject }) => subject ?? signal),
      because,
    })),
    checked: stages.flatMap((stage) => checkedIn(rollout, stage)),
  }
}

const foundInQueue = (app: Application, rollout: Rollout): readonly AccountFinding[] =>
  queuedChecks.flatMap(({ name, stage, findings }) =>
    findings(app, rollout).map((finding) => ({
      stage,
      signal: name,
      state: finding.isAccepted ? "accepted" : "proven",
      because: finding.because,
      entry: acceptEntry(finding),
      mayExposeData: mayExposeData(finding),
    })),
  )

/** A signal with a hint has not passed. The logs of an instance that crashed are gone before they are compared. */
const checkedIn = (rollout: Rollout, { stage, verdicts, hints = [] }: StageResult): Account["checked"] =>
  verdicts.flatMap((result) => {
    const { metric: signal, kind, because } = result
    if (hints.some((hint) => hint.signal === signal) || (signal === "log_errors" && crashCount(rollout) > 0))
      return []
    // The region has become worse since this result.
    if (signal === historyName && rollout.suspicion) return []
    if (kind === "ok") return { stage, signal, because }
    return isInconclusive(rollout, result) ? { stage, signal, because: `inconclusive: ${because}` } : []
  })

const isInconclusive = ({ policy }: Rollout, { metric, kind, canary }: Result): boolean =>
  kind === "unsure" &&
  (canary?.samples ?? 0) >= thresholds.evidence.checkedSamples &&
  policy.metrics.some(({ name }) => name === metric)

const isSuspicion = ({ metric, pending }: Result): boolean => metric === historyName && pending === true

function foundIn(stage: Stage, result: Result, accept: readonly string[]): readonly AccountFinding[] {
  const { metric: signal, kind, because, paths } = result
  if (paths?.length)
    return paths.map((path) => ({
      stage,
      signal,
      state: isAccepted(accept, path) ? "accepted" : path.state,
      because: describePath(path),
      entry: acceptEntry(path),
      mayExposeData: mayExposeData(path),
    }))
  const isSuspected = isSuspicion(result)
  return kind === "worse" || isSuspected
    ? [{ stage, signal, state: isSuspected ? "suspected" : "proven", because }]
    : []
}

/** A signal counts as checked if any stage checked it. Its parts are those of the stage that had the most data. */
function gapsIn(rollout: Rollout, stages: readonly StageResult[]): readonly Omit<Gap, "coverage">[] {
  const isChecked = (one: Result): boolean =>
    one.kind === "ok" ||
    one.kind === "worse" ||
    one.paths !== undefined ||
    isSuspicion(one) ||
    isInconclusive(rollout, one)
  const results = stages.flatMap(({ verdicts }) => verdicts)
  const gaps = stages.flatMap((stage) => stage.gaps ?? [])
  const expected =
    rollout.phase.name === "succeeded" && rollout.purpose === "deploy" ? expectedOf(rollout) : []
  const names = new Set([
    ...gaps.map(({ signal }) => signal),
    ...results.map(({ metric }) => metric),
    ...expected,
  ])
  return [...names].flatMap((signal) => {
    const own = results.filter(({ metric }) => metric === signal)
    const samplesIn = ({ verdicts }: StageResult): number =>
      verdicts.find(({ metric }) => metric === signal)?.canary?.samples ?? 0
    const [fullest] = stages
      .filter((stage) => samplesIn(stage) > 0 || stage.gaps?.some((gap) => gap.signal === signal))
      .sort((a, b) => samplesIn(b) - samplesIn(a))
    const listed = fullest?.gaps?.filter((gap) => gap.signal === signal) ?? []
    if (own.some(isChecked)) return listed.filter(({ subject }) => subject !== undefined)
    if (listed.length > 0) return listed
    const result = fullest?.verdicts.find(({ metric }) => metric === signal) ?? own[0]
    return [{ signal, because: result?.because ?? whyNotEvaluated(rollout) }]
  })
}

/** Responses are compared only on a mirror. */
const expectedOf = ({ policy }: Rollout): readonly string[] =>
  [...policy.metrics.filter(({ kind }) => kind !== "answers"), ...judgedSignals(policy.signals)].map(
    ({ name }) => name,
  )

const whyNotEvaluated = (rollout: Rollout): string =>
  rollout.from === undefined || !regionPolicy(rollout).compare ? noBaseline : "not evaluated"

const maxSummarized = 3

/** The part of an account that a notification adds to `said`, its own sentence. Undefined if nothing is left. */
export function summarize(
  { found, hints, unchecked }: Account,
  said: string,
  hasPassed: boolean,
): string | undefined {
  const items = hasPassed
    ? [...hints.map((hint) => `an unresolved hint (${hint})`), ...unchecked.map(describeGap)]
    : [...found.flatMap(({ state, because }) => (state === "accepted" ? [] : because)), ...hints].filter(
        (sentence) => !said.includes(sentence),
      )
  const more = items.length > maxSummarized ? [`and ${items.length - maxSummarized} more`] : []
  const list = [...items.slice(0, maxSummarized), ...more].join("; ")
  return list === "" ? undefined : `${hasPassed ? "Not checked" : "Also found"}: ${list}`
}

const describeGap = ({ names, because }: Account["unchecked"][number]): string =>
  `${names.length > maxSummarized ? `${names[0]} and ${names.length - 1} others` : names.join(", ")} (${because})`
