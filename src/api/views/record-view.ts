import { adoptionOf } from "../../core/learning/adoption.ts"
import { type ActionRecord, actionRecords } from "../../core/learning/automation.ts"
import { reviewsOf } from "../../core/learning/decisions.ts"
import type { History, PastRollout } from "../../core/learning/history.ts"
import { metricRecords } from "../../core/learning/ledger.ts"
import { shortCommit } from "../../core/model/ids.ts"
import type { Application } from "../../core/state/application.ts"
import { nameOf } from "../../core/state/names.ts"
import type { RecordView } from "../contract/record-view.ts"

const maxDecisions = 100

/** `others`: the histories of similar applications. */
export function recordView(
  app: Application,
  history: History,
  others: readonly History[],
  { most, spent }: Omit<RecordView["falseAlarms"], "sentence">,
): RecordView {
  const { rollouts } = history
  const records = actionRecords(app, history, others)
  return {
    app: nameOf(app),
    metrics: metricRecords(history).map(({ proposal, ...record }) => ({
      ...record,
      ...(proposal && {
        proposal: { ...proposal, spares: [...proposal.spares], misses: [...proposal.misses] },
      }),
    })),
    actions: records.map(({ progress, ...record }) => ({
      ...record,
      sentence: sentenceOf({ progress, ...record }, record.automatic),
    })),
    flaky: Object.entries(history.tests)
      .filter(([, { flaky }]) => flaky > 0)
      .map(([test, { flaky, runs }]) => ({ test, flaky, runs }))
      .sort((a, b) => b.flaky - a.flaky),
    adoption: [...adoptionOf(app, history, records)],
    falseAlarms: {
      most,
      spent: Number(spent.toFixed(3)),
      sentence: `The false-alarm budget for all applications is ${most} per 30 days, of which ${spent.toFixed(2)} is used.`,
    },
    decisions: rollouts
      .flatMap((past) => decisionsOf(nameOf(app), past))
      .slice(-maxDecisions)
      .reverse(),
  }
}

function decisionsOf(app: string, past: PastRollout): RecordView["decisions"] {
  const { rollout, region, release, subject, outcome } = past
  return reviewsOf(past).map(({ action, autonomy, because, at, truth, isRight }) => ({
    rollout,
    region,
    commit: shortCommit(release),
    subject,
    at,
    action,
    autonomy,
    because,
    outcome,
    ...(truth && { truth: `${wordOf(truth.bad)}: ${truth.because}` }),
    ...(isRight === undefined ? {} : { right: isRight }),
    ...(!truth && outcome !== "under-way" && { confirm: confirmationsOf(`${app}#${rollout}`, action) }),
  }))
}

function confirmationsOf(target: string, action: string): { readonly bad: string; readonly good: string } {
  const command = (finding: string): string =>
    `immunity incident add ${target} --finding ${finding} --reason WHY`
  return { bad: command("bad"), good: command(action === "advance" ? "good" : "false-alarm") }
}

const wordOf = (bad: boolean | undefined): string =>
  bad === undefined ? "another cause" : bad ? "bad" : "good"

function sentenceOf(record: ActionRecord, automatic: boolean): string {
  const { action, agreed, disagreed, rate, borrowed, advice, progress } = record
  const reviewed = agreed + disagreed
  if (reviewed === 0 && borrowed === 0 && !automatic) return "no operator decisions yet"
  const cases = `operators agreed in ${agreed} of ${reviewed} cases${borrowed > 0 ? `, with ${borrowed} cases of similar applications` : ""}`
  const goal = `${Math.round(rate * 100)}%`
  if (advice === "grant") return `${action} can be automated: ${cases}, significantly more than ${goal}`
  if (advice === "withdraw")
    return `${action} should require approval again: ${cases}, recently fewer than ${goal}`
  if (automatic) return `${action} is automatic: ${cases}`
  return `${cases}; ${Math.floor(progress * 100)}% of the evidence needed to show agreement above ${goal}`
}
