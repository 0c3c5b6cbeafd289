import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { listOf } from "../model/format-numbers.ts"
import type { InstanceId, JobId, RolloutNumber } from "../model/ids.ts"
import type { Ahead, Application } from "../state/application.ts"
import { type Fact, poolNumber, type ServerFacts } from "../state/input.ts"

/** No store loses this many rollouts: a higher number is an error, and is ignored. */
const maxLost = 1_000_000
/** The most ids that the event names. */
const maxNamed = 20

/**
 * Detects a stale journal, restored from a backup or short of lost writes. Rollouts are numbered in the
 * journal first, so a server that shows an unassigned number proves it.
 */
export function detectStaleJournal(
  draft: Draft,
  { servers }: Extract<Fact, { type: "observed" }>,
): undefined {
  const { nextRollout } = draft.state
  const later = laterThan(draft.state, servers)
  if (later.length === 0) return
  const latest = Math.max(...later.map(({ of }) => of))
  // Pools are named only where nothing else shows the rollout.
  const named = later.filter(({ id }) => id !== undefined)
  const shown = named.length > 0 ? named : later
  const ids = [...new Set(shown.map(({ id, of }) => id ?? `pool r${of}`))].slice(0, maxNamed)
  draft.conclude(
    { type: "servers-ahead", seen: ids, latest },
    `the journal ends at rollout ${nextRollout - 1}, but the servers have newer resources: ${ids.join(", ")}`,
  )
}

/** Instances, jobs and pools of rollouts that the journal has not numbered yet; a pool has no id. */
export function laterThan(
  { nextRollout }: Pick<Application, "nextRollout">,
  servers: readonly ServerFacts[],
): readonly { readonly id: InstanceId | JobId | undefined; readonly of: RolloutNumber }[] {
  const seen = servers.flatMap(({ instances, groups = [], jobs, routes }) => [
    ...[...instances.map(({ instance }) => instance), ...groups.map(({ id }) => id), ...(jobs ?? [])].map(
      (id) => ({
        id,
        of: rolloutOf(id),
      }),
    ),
    ...poolsIn(routes).map((of) => ({ id: undefined, of })),
  ])
  return seen.filter(({ of }) => of >= nextRollout && of < nextRollout + maxLost)
}

/**
 * The rollout in the id of an instance, `app-region-rN-M`, or of a test, `app-test-rN-sM-name`; 0 for others,
 * such as a drill's.
 */
function rolloutOf(id: InstanceId | JobId): RolloutNumber {
  const [, ofInstance, ofTest] = /-r(\d{1,15})-\d+$|^[a-z][a-z0-9-]*?-test-r(\d{1,15})-s\d+-/.exec(id) ?? []
  return Number(ofTest ?? ofInstance ?? 0)
}

const poolsIn = (
  routes: Readonly<Record<string, Readonly<Record<string, number>>>> | undefined,
): readonly RolloutNumber[] =>
  Object.values(routes ?? {}).flatMap((pools) =>
    Object.keys(pools).map(poolNumber).filter(Number.isSafeInteger),
  )

/** Rejects commands while the journal is stale, until the application is resumed. */
export function refusedAsBehind({ app, ahead, removed }: Application): Refusal | undefined {
  if (!ahead) return undefined
  return refuse(
    "behind",
    `changes to ${app} are suspended: ${whyBehind(ahead)}. ${recoveryAdvice({ app, removed })}`,
  )
}

/** The evidence of a stale journal, as a sentence without its full stop. */
export const whyBehind = ({ seen }: Ahead): string =>
  `the servers are ahead of the journal, which has no record of ${listOf(seen)}: ` +
  "the store was restored from an older backup, or the database lost writes"

/** The remedy for a stale journal. */
export const recoveryAdvice = ({ app, removed }: Pick<Application, "app" | "removed">): string =>
  "Running instances are unaffected. Restore a newer backup if you have one. Otherwise, " +
  `immunity resume ${app} --reason WHY ${removed ? "stops all instances, because the journal records the application as removed" : "returns to the releases in the journal, moving traffic once they are ready"}`
