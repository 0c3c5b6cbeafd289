import { autonomyFor } from "../decision/autonomy.ts"
import type { Autonomy, EarnedAction, Policy } from "../model/policy.ts"
import type { Application } from "../state/application.ts"
import { newestRelease } from "../state/newest-release.ts"
import type { ActionRecord } from "./automation.ts"
import { reviewsOf } from "./decisions.ts"
import { differencesFromProduction } from "./differences.ts"
import type { History } from "./history.ts"

/** One step on the way from the first metric to full automation. */
export type Step = {
  readonly step: string
  readonly done: boolean
  readonly sentence: string
  /** The next thing to do; absent where the step is done. */
  readonly next?: string | undefined
}

/** Decisions with a known truth from which on a record says something. */
const fewest = 10

/** An application's adoption checklist; the first incomplete step is next. */
export function adoptionOf(
  app: Application,
  { rollouts }: Pick<History, "rollouts">,
  records: readonly ActionRecord[],
): readonly Step[] {
  const policy = newestRelease(app)?.policy
  if (!policy) return []
  const own = policy.metrics.filter(({ source }) => source.type !== "router" && source.type !== "agent")
  const decided = rollouts.flatMap(reviewsOf)
  const known = decided.filter(({ isRight }) => isRight !== undefined)
  const rehearsed = policy.regions.some(({ production, mirror }) => !production && mirror !== undefined)
  const different = differencesFromProduction(policy)
  const differs = different.length === 0 ? "" : `; it differs from production in ${different.join(", ")}`
  const levels = records.map(({ action }) => ({ action, level: levelOf(policy, action, app.earned) }))
  const actionsAt = (wanted: Autonomy): readonly string[] =>
    levels.flatMap(({ action, level }) => (level === wanted ? action : []))
  const step = (name: string, done: boolean, sentence: string, next: string): Step => ({
    step: name,
    done,
    sentence,
    ...(done ? {} : { next }),
  })
  return [
    step(
      "metrics",
      own.length > 0,
      own.length > 0
        ? `${own.length} custom metrics in addition to errors and latency`
        : "only errors, latency and crashes",
      "add a metric that reflects user impact: see immunity metrics mine and docs/analysis/metrics.md",
    ),
    step(
      "decisions on record",
      decided.length >= fewest,
      `${decided.length} decisions so far`,
      "release as usual; autonomy: { default: dry-run } records them without acting",
    ),
    step(
      "known truth",
      known.length >= fewest,
      `${known.length} decisions have a confirmed outcome`,
      "pass --finding when you release a lock, and confirm the other outcomes that immunity record lists",
    ),
    step(
      "rehearsal",
      rehearsed,
      rehearsed
        ? `a region without live traffic receives mirrored requests first${differs}`
        : "releases first receive real requests in production",
      "add a region with mirror: { from: production }",
    ),
    step(
      "automation",
      actionsAt("auto").length === records.length,
      autonomies
        .filter((level) => actionsAt(level).length > 0)
        .map((level) => `${labels[level]}: ${actionsAt(level).join(", ")}`)
        .join("; "),
      actionsAt("dry-run").length > 0
        ? "set autonomy to manual, so that an operator applies or declines each action"
        : "check which actions can be automated: immunity record",
    ),
  ]
}

const autonomies: readonly Autonomy[] = ["auto", "manual", "dry-run"]

const labels: Readonly<Record<Autonomy, string>> = {
  auto: "automatic",
  manual: "proposed to an operator",
  "dry-run": "only recorded (dry run)",
}

/** The least autonomy that an action has in any region. */
function levelOf(policy: Policy, action: EarnedAction, earned: Application["earned"]): Autonomy {
  const levels = policy.regions.map(({ name }) => autonomyFor(policy, name, action, earned))
  return autonomies.findLast((level) => levels.includes(level)) ?? policy.autonomy[action]
}
