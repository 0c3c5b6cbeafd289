import type { Application } from "../state/application.ts"
import { newestRelease } from "../state/newest-release.ts"
import type { ActionRecord } from "./automation.ts"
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
  const decided = rollouts.filter(({ decided }) => decided !== undefined)
  const known = decided.filter(({ truth }) => truth?.bad !== undefined)
  const rehearsed = policy.regions.some(({ production, mirror }) => !production && mirror !== undefined)
  const different = differencesFromProduction(policy)
  const differs = different.length === 0 ? "" : `; it differs from production in ${different.join(", ")}`
  const { advance, halt, rollback } = policy.autonomy
  const levels = { advance, halt, rollback }
  const automatic = records.filter(({ action }) => levels[action] === "auto" || app.earned?.includes(action))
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
      "pass --finding when you release a lock, and report incidents with immunity incident add",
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
      automatic.length === records.length,
      automatic.length === 0
        ? "every action requires approval"
        : `automatic: ${automatic.map(({ action }) => action).join(", ")}`,
      "set autonomy to manual, then check which actions can be automated: immunity record",
    ),
  ]
}
