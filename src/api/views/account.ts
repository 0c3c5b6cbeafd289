import { sumOf } from "../../core/model/counts.ts"
import { formatDuration } from "../../core/model/durations.ts"
import { formatCount } from "../../core/model/format-numbers.ts"
import type { Application } from "../../core/state/application.ts"
import type { Rollout } from "../../core/state/rollout.ts"
import { accountOf } from "../../core/status/account.ts"
import { rolloutState } from "../../core/status/rollout-state.ts"
import type { AccountView, RolloutView } from "../contract/views.ts"

type Facts = Pick<RolloutView, "harm" | "back" | "tests" | "releaseCommand">

export function accountView(app: Application, rollout: Rollout, facts: Facts): AccountView {
  const { found, widespread, hints, unchecked, checked } = accountOf(app, rollout)
  return {
    found: [...found],
    widespread: [...widespread],
    hints: [...hints],
    unchecked: unchecked.map(({ names, because }) => ({ names: [...names], because })),
    checked: [...checked],
    impact: rolloutState(rollout).tone === "bad" ? impactOf(rollout, facts) : [],
  }
}

function impactOf(rollout: Rollout, { harm, back, tests, releaseCommand }: Facts): AccountView["impact"] {
  const facts = {
    "Failing check":
      releaseCommand?.passed === false
        ? "Release command"
        : tests.find(({ passed }) => passed === false)?.name,
    "Requests affected": affectedRequests(rollout, harm),
    "Time with traffic": harm.milliseconds > 0 && formatDuration(harm.milliseconds),
    "Rollback took": back && formatDuration(back.milliseconds),
  }
  return Object.entries(facts).flatMap(([label, value]) => (value ? { label, value } : []))
}

/** A 404 or a lost field affects a user too, but is counted once for each client, or only in a sample. */
function affectedRequests(
  { hadTraffic, lastEvaluation }: Rollout,
  { requests, bad }: RolloutView["harm"],
): string {
  if (!hadTraffic) return "None"
  if (requests === 0) return "Not measured"
  const paths =
    lastEvaluation?.stage === "mirroring"
      ? []
      : (lastEvaluation?.verdicts ?? []).flatMap(({ paths = [] }) => paths)
  const proven = paths.filter(({ state }) => state === "proven")
  const counted = proven.filter(({ endpoint, path }) => endpoint !== "" && path !== "visitors")
  const byEndpoint = [...Map.groupBy(counted, ({ endpoint }) => endpoint).values()]
  const flagged = sumOf(byEndpoint, (found) => Math.max(...found.map(({ raw }) => raw)))
  const affected = Math.min(requests, Math.max(bad, flagged))
  if (affected === 0) return `Unknown; none of ${formatCount(requests)} failed`
  const isExact = affected === bad && proven.every(({ path }) => path === "errors")
  return `${isExact ? "" : "At least "}${formatCount(affected)} of ${formatCount(requests)}`
}
