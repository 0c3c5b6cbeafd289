import { metricRecords } from "../../src/core/learning/ledger.ts"
import { emptyHistory, type History, learn } from "../../src/core/learning/trial.ts"
import type { LockOutcome } from "../../src/core/model/lock-outcome.ts"
import type { Event, Recorded } from "../../src/core/state/events.ts"

const rollouts = 300
const badShare = 0.12

/** How often each metric accuses a bad and a good release. */
const metrics = {
  error_rate: { bad: 0.7, good: 0.004 },
  latency_p95: { bad: 0.5, good: 0.01 },
  signups: { bad: 0.25, good: 0.002 },
  queue: { bad: 0.2, good: 0.06 },
}
type Metric = keyof typeof metrics
const names = Object.keys(metrics) as Metric[]

/** Operators review most unlocks, mostly rightly; most bad releases that got through are reverted or reported. */
const reviewers = { answer: 0.85, err: 0.03, notice: 0.8 }

type Counted = { accused: number; right: number; bad: number }

/** A year of rollouts with a known truth, expressed as the journal's events as a server would see them. */
function simulateYear(random: () => number): {
  readonly history: History
  readonly truth: Readonly<Record<Metric, Counted>>
} {
  const truth = Object.fromEntries(names.map((name) => [name, { accused: 0, right: 0, bad: 0 }])) as Record<
    Metric,
    Counted
  >
  let history = emptyHistory
  const log = (event: object, by = "immunity") => {
    history = learn(history, { event: event as Event, at: 0, by, because: "" } as Recorded)
  }
  for (let rollout = 1; rollout <= rollouts; rollout++) {
    const isBad = random() < badShare
    const accusing = names.filter((name) => random() < metrics[name][isBad ? "bad" : "good"])
    for (const name of names) truth[name].bad += Number(isBad)
    for (const name of accusing) {
      truth[name].accused += 1
      truth[name].right += Number(isBad)
    }
    const subject = `change ${rollout}`
    const release = String(rollout).padStart(40, "0")
    log({ type: "commit-found", commit: release, subject })
    log({ type: "rollout-queued", rollout, region: "production", release })
    log({ type: "evaluated", rollout, evaluation: evaluationOf(accusing) })
    if (accusing.length > 0) {
      log({ type: "abort-started", rollout, then: "rolled-back", automatic: true, because: "" })
      log({ type: "locked", lock: { id: rollout, rollout } })
      const errs = random() < reviewers.err
      const finding: LockOutcome = isBad !== errs ? "bad" : "false-alarm"
      const isReviewed = random() < reviewers.answer
      log({ type: "unlocked", lock: rollout, reason: "I looked", ...(isReviewed ? { finding } : {}) }, "Mira")
      continue
    }
    log({ type: "rollout-succeeded", rollout })
    if (!isBad || random() >= reviewers.notice) continue
    if (random() < 0.5) log({ type: "commit-found", commit: "f".repeat(40), subject: `Revert "${subject}"` })
    else log({ type: "incident-reported", rollout, at: 0, reason: "users complained" }, "Mira")
  }
  return { history, truth }
}

const evaluationOf = (accusing: readonly Metric[]) => ({
  number: 1,
  at: 0,
  verdicts: names.map((metric) => ({ metric, kind: accusing.includes(metric) ? "worse" : "ok" })),
  decision: {
    action: accusing.length > 0 ? "rollback" : "advance",
    rule: "D1",
    because: "",
    autonomy: "manual",
  },
})

export type LedgerError = { readonly precision: number; readonly recall: number }

/** How far the ledger's precision and recall are from the truth, by metric, in one year. */
export function ledgerErrors(random: () => number): Readonly<Record<string, LedgerError>> {
  const { history, truth } = simulateYear(random)
  return Object.fromEntries(
    metricRecords(history).map(({ metric, precision, recall }) => {
      const { accused, right, bad } = truth[metric as Metric]
      const error = (reported: { readonly right: number; readonly of: number }, real: number, of: number) =>
        reported.of === 0 || of === 0 ? 0 : reported.right / reported.of - real / of
      return [metric, { precision: error(precision, right, accused), recall: error(recall, right, bad) }]
    }),
  )
}
