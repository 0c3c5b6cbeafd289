import { releaseCommandPolicy } from "../../config/release-command.ts"
import { notificationsFor } from "../../engine/notifications.ts"
import { CoreWorld, papiPolicy, regionOf } from "../../testing/core-world.ts"
import { migrationFinding } from "../migration/effects-on-data.ts"
import type { Compatibility, MigrationFinding, Snapshot } from "../model/migration-trial.ts"
import type { Policy } from "../model/policy.ts"
import { obstacleToReturn } from "../releases/return-rule.ts"
import { copyJobOf } from "../state/data-jobs.ts"
import { isDataJob } from "../state/effects.ts"
import type { JobOutcome } from "../state/input.ts"
import type { Rollout } from "../state/rollout.ts"
import { statusOf } from "../status/status.ts"

export const emptied = migrationFinding(
  "data",
  "orders.note",
  "would empty orders.note in 4,210 of 4,210 rows",
)
export const dropped = migrationFinding("breaks", "orders.note", "drops orders.note")
export const tried = (compatibility: Compatibility, ...findings: MigrationFinding[]): JobOutcome => ({
  ...{ kind: "tried", compatibility, findings },
  ...{ changes: [], gaps: [], untouched: [] },
})
export const prod = regionOf("prod", { production: true })

/**
 * A world that serves a1, and has begun the trial of b2. Trials on the data of a later region find nothing, unless
 * `endsTrialsAhead` is false.
 */
export function trying(more: Partial<Policy> = {}, changed: readonly string[] = [], endsTrialsAhead = true) {
  const policy = papiPolicy({
    ...releaseCommandPolicy({ run: "migrate", copy: true }),
    notify: [{ webhook: "https://a.example", on: ["halt", "success"] }],
    regions: [prod],
    rollback: { irreversible: [], scope: "production" },
    ...more,
  })
  const world = new CoreWorld()
  const jobs = () =>
    world.wants().flatMap((one) => (one.kind === "run-job" && isDataJob(one.job) ? one.job : []))
  const act = (...[input, by]: Parameters<CoreWorld["dispatch"]>) => {
    const decision = world.dispatch(input, by)
    world.settle()
    const isAhead = Object.values(world.state.rollouts).some((one) => copyJobOf(one)?.ahead)
    if (isAhead && endsTrialsAhead) end(tried("compatible"))
    return decision
  }
  const end = (outcome: JobOutcome): ReturnType<CoreWorld["dispatch"]> =>
    act({ type: "job-ended", job: jobs()[0]?.id ?? "", outcome }, "immunity")
  const push = (name: string, files: readonly string[] = [], changes: Partial<Policy> = {}) => {
    world.push(name, { ...policy, ...changes }, [...files])
    world.settle()
  }
  push("a1")
  while (jobs().length > 0) end(tried("unchanged"))
  const [state, since] = [world.state, world.events.length]
  push("b2", changed)
  const latest = () => world.state.rollouts[world.state.nextRollout - 1] as Rollout
  const snapshots: Snapshot[] = []
  /** Ends the running job with a new snapshot. */
  const save = (
    result: object = {},
    databases: Snapshot["databases"] = [{ engine: "sqlite", name: "data/app.db" }],
  ) => {
    const [job] = jobs()
    if (!job || !("origin" in job)) throw new Error("no snapshot is wanted")
    const id = `20260101-00000${snapshots.length}`
    snapshots.push({
      ...job.origin,
      id,
      region: job.instance.region,
      takenAt: world.now,
      expiresAt: world.now + job.keepFor,
      bytes: 1,
      databases,
    })
    end({ kind: "snapshots", snapshots: [...snapshots], taken: id, ...result })
    return id
  }
  return {
    ...{ world, jobs, act, end, push, save, latest },
    accept: (...paths: string[]) =>
      act({ type: "accept-answers", rollout: latest().number, paths, reason: "intended" }),
    live: () => world.stableRelease("prod")?.slice(0, 2),
    status: () => statusOf({ app: world.state, conditions: [], at: world.now }),
    notices: () => notificationsFor(state, world.events.slice(since)).map(({ text }) => text),
    obstacle: () => obstacleToReturn(world.state, "after-rollout", latest())?.kind,
  }
}
