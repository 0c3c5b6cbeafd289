import { costOf, spentBy } from "../../core/evolve/cost.ts"
import { formatDuration } from "../../core/model/durations.ts"
import { shortCommit } from "../../core/model/ids.ts"
import type { RunPolicy } from "../../core/model/policy.ts"
import type { Application, Region } from "../../core/state/application.ts"
import { type Rollout, regionPolicy, terminal } from "../../core/state/rollout.ts"
import type { CostView } from "../contract/views.ts"

const minutes = (time: number): number => Math.round(time / 6_000) / 10
const plural = (count: number, what: string): string => `${count} ${what}${count === 1 ? "" : "s"}`

/**
 * The instances and instance minutes that a rollout uses in addition to the serving ones, and what a spent
 * budget causes.
 */
export function costView(app: Application, rollout: Rollout, at: number): CostView {
  const { surge } = rollout.policy
  const all = costOf(app, rollout.release, at)
  return {
    minutes: minutes(spentBy(rollout, at)),
    extra: rollout.cost?.extra ?? 0,
    ...(surge ? { ofRelease: minutes(all.spent), budget: minutes(surge.budget) } : {}),
    says: [...sizeOf(app, rollout), ...budgetOf(app, rollout, at)],
  }
}

/** The additional instances of all regions now; undefined when there are none. */
export function costNow(app: Application): string | undefined {
  const beside = app.regions.flatMap(({ name }) => {
    const extra = Object.values(app.rollouts)
      .filter(({ region }) => region === name)
      .reduce((sum, { cost }) => sum + (cost?.extra ?? 0), 0)
    return extra > 0 ? [{ name, extra }] : []
  })
  const count = beside.reduce((sum, { extra }) => sum + extra, 0)
  if (count === 0) return undefined
  return `${plural(count, "extra instance")} (${beside.map(({ name, extra }) => `${name} ${extra}`).join(", ")}): ${count * 60} instance-minutes per hour`
}

/** Compares the new instances with the serving ones, in number and class. */
function sizeOf(app: Application, rollout: Rollout): string[] {
  if (terminal(rollout.phase)) return []
  const { size } = regionPolicy(rollout)
  const fresh = `${plural(size, "new instance")}${classOf(rollout.policy.run)}`
  const region = app.regions.find(({ name }) => name === rollout.region)
  const serving = region && servingIn(app, region)
  if (!serving) return [`${fresh}; no release is live yet`]
  const before = regionPolicy(serving).size
  const same = before === size && classOf(serving.policy.run) === classOf(rollout.policy.run)
  const commit = shortCommit(serving.release)
  return [
    same
      ? `${fresh}, the same number and size as the live release (${commit})`
      : `${fresh}; the live release (${commit}) has ${plural(before, "instance")}${classOf(serving.policy.run)}`,
  ]
}

function servingIn(app: Application, region: Region): Rollout | undefined {
  return region.stable === undefined ? undefined : app.rollouts[region.stable]
}

function classOf({ memory, cpus }: RunPolicy): string {
  const limits = [
    memory === undefined ? undefined : `${Math.round(memory / 1024 ** 2)} MB`,
    cpus === undefined ? undefined : plural(cpus, "CPU"),
  ].filter((part) => part !== undefined)
  return limits.length > 0 ? ` with ${limits.join(" and ")}` : ""
}

/** How long the budget lasts, and what happens at its end. */
function budgetOf(app: Application, rollout: Rollout, at: number): string[] {
  const { surge, run } = rollout.policy
  if (!surge) return []
  const { spent, extra } = costOf(app, rollout.release, at)
  const left = Math.max(0, surge.budget - spent)
  const size = Math.max(extra, regionPolicy(rollout).size)
  const what = `${minutes(spent)} of ${minutes(surge.budget)} instance-minutes used across all regions`
  if (left === 0)
    return [
      surge.then === "release"
        ? `${what}: standby pools have stopped, so instant rollback is unavailable`
        : `${what}: the next region requires approval`,
    ]
  const lasts = `with ${plural(size, "extra instance")}, the remaining budget lasts ${formatDuration(left / size)}`
  const then =
    surge.then === "approve"
      ? "the next region requires approval"
      : run.keep > 0
        ? "the standby pool stops, which disables instant rollback"
        : "nothing changes, because there is no standby pool"
  return [`${what}; ${lasts}, and then ${then}`]
}
