import type { Draft } from "../evolve/draft.ts"
import { commitOf } from "../model/configuration.ts"
import { matchesAny } from "../model/glob.ts"
import { type RegionName, type ReleaseId, type RolloutNumber, shortCommit } from "../model/ids.ts"
import type { Migrations } from "../model/migrations.ts"
import type { MigrationPolicy, Policy } from "../model/policy.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Region } from "../state/application.ts"
import { hasCutOver } from "../state/pause.ts"
import type { Rollout } from "../state/rollout.ts"
import { isPostponed } from "../state/soundness.ts"
import { commitsSince } from "./data-barrier.ts"

/** The effect of a commit's files on shared data; undefined: none. */
export function migrationsIn(policy: Policy, changed: readonly string[]): Migrations | undefined {
  const declared = policy.migrations
  if (!declared) return undefined
  const contract = changed.filter((path) => matchesAny(declared.contract, path))
  const expand = changed.filter((path) => !contract.includes(path) && matchesAny(declared.paths, path))
  return expand.length + contract.length === 0 ? undefined : { expand, contract }
}

/**
 * The migrations between the running release and the next, including those of commits without a release of
 * their own. Undefined: none, or nothing runs yet.
 */
export function migrationsBetween(
  app: Application,
  running: ReleaseId | undefined,
  next: ReleaseId,
): Migrations | undefined {
  if (running === undefined) return undefined
  const found = commitsSince(app, running, next).flatMap(({ migrations }) => migrations ?? [])
  if (found.length === 0) return undefined
  const all = (kind: keyof Migrations) => [...new Set(found.flatMap((one) => one[kind]))]
  return { expand: all("expand"), contract: all("contract") }
}

/** Why a contract step must wait, until when, and what happens then. */
export type ContractWait = {
  readonly because: string
  /**
   * When standby pools are released automatically; absent if that depends on an operator or another region.
   */
  readonly until: Instant | undefined
  readonly then: string
  /** Regions whose kept pools delay the step. */
  readonly kept: readonly RegionName[]
}

/**
 * Why a contract migration must wait: an older release that needs the data is live or on standby. Production
 * regions share data, so all of them count.
 */
export function contractWait(app: Application, rollout: Rollout): ContractWait | undefined {
  const contract = rollout.migrations?.contract ?? []
  const running = rollout.from === undefined ? undefined : app.rollouts[rollout.from]?.release
  if (contract.length === 0 || running === undefined) return undefined
  const own = app.regions.find(({ name }) => name === rollout.region)
  const sharing = app.regions.filter((region) =>
    own?.policy.production ? region.policy.production : region === own,
  )
  const older = sharing.flatMap((region) =>
    poolsOf(region).flatMap((pool) => {
      const release = app.rollouts[pool]?.release
      return release !== undefined && isOlder(app, release, running) ? [{ region, pool, release }] : []
    }),
  )
  const [first] = older
  const removes = `its contract migration (${contract.join(", ")}) removes data that`
  if (!first) {
    const kept = sharing.flatMap((region) => (region.kept.length > 0 ? region.name : []))
    const because = `${removes} the releases before ${shortCommit(commitOf(running))} may need, and a configuration change does not shorten its wait`
    return kept.length > 0 && hasWaitedBefore(app, rollout)
      ? waitForStandby(app, rollout, kept, because)
      : undefined
  }
  const what = `${removes} ${shortCommit(first.release)} may need`
  const serving = older.find(({ region, pool }) => region.stable === pool || region.active === pool)
  if (serving)
    return {
      because: `${what}, and that release is live in ${serving.region.name}`,
      until: undefined,
      then: `the rollout continues when ${shortCommit(running)} is also live in ${serving.region.name}`,
      kept: [],
    }
  const kept = [
    ...new Set(older.flatMap(({ region, pool }) => (region.kept.includes(pool) ? [region.name] : []))),
  ]
  if (kept.length === 0)
    return {
      because: `${what}; that release's last instances in ${first.region.name} are stopping`,
      until: undefined,
      then: "the rollout continues when they have stopped",
      kept,
    }
  const because = `${what}, and that release is on standby in ${kept.join(", ")} for instant rollback`
  return waitForStandby(app, rollout, kept, because)
}

/** The configuration change for which it was postponed has displaced the older release from standby. */
const hasWaitedBefore = (app: Application, { region, release }: Rollout): boolean =>
  Object.values(app.rollouts).some(
    (earlier) =>
      earlier.region === region &&
      commitOf(earlier.release) === commitOf(release) &&
      earlier.reportedContractWait !== undefined &&
      isPostponed(app, earlier),
  )

function waitForStandby(
  app: Application,
  rollout: Rollout,
  kept: readonly RegionName[],
  because: string,
): ContractWait {
  const until = givenUpAt(app, rollout.policy.migrations, kept)
  return {
    because,
    until,
    then:
      until === undefined
        ? `the rollout continues after you release the standby pool (immunity pools release ${app.app} --region ${kept.join(",")})`
        : "the standby pool is released and the rollout continues",
    kept,
  }
}

const poolsOf = (region: Region): readonly RolloutNumber[] => [
  ...new Set([
    ...(region.stable === undefined ? [] : [region.stable]),
    ...region.kept,
    ...Object.values(region.instances).map(({ pool }) => pool),
  ]),
]

const isOlder = ({ releases }: Application, release: ReleaseId, running: ReleaseId): boolean =>
  commitOf(release) !== commitOf(running) && (releases[release]?.order ?? 0) < (releases[running]?.order ?? 0)

/** The window begins when the running release succeeded. */
function givenUpAt(
  app: Application,
  policy: MigrationPolicy | undefined,
  regions: readonly RegionName[],
): Instant | undefined {
  const window = policy?.window
  if (window === undefined) return undefined
  const since = app.regions.flatMap(({ name, stable }) =>
    regions.includes(name) && stable !== undefined ? [app.rollouts[stable]?.endedAt ?? 0] : [],
  )
  return Math.max(...since) + window
}

/** Reports, once for each reason, that a queued rollout waits for its contract step. */
export function reportContractWait(draft: Draft, rollout: Rollout): ContractWait | undefined {
  const wait = contractWait(draft.state, rollout)
  if (wait && wait.because !== rollout.reportedContractWait) {
    const { because, until, then } = wait
    draft.conclude({ type: "contract-held", rollout: rollout.number, because, until, then }, because)
  }
  return wait
}

/** Whether the contract step may begin; releases the kept pools when their window is over. */
export function mayContract(draft: Draft, wait: ContractWait | undefined): boolean {
  if (!wait) return true
  if (wait.until !== undefined && draft.at >= wait.until)
    for (const region of wait.kept)
      draft.conclude(
        { type: "pools-released", region },
        "the rollback window has expired, and a contract migration is waiting",
      )
  return false
}

/** Why a contract migration or a cutover prevents a rollback, unless it is overridden. */
export function rollbackBarrier(app: Application, rollout: Rollout, at: Instant): string | undefined {
  const contract = rollout.migrations?.contract ?? []
  const { override } = app
  const overridden =
    override !== undefined && at < override.until && (override.region ?? rollout.region) === rollout.region
  if (overridden) return undefined
  const before = rollout.from === undefined ? undefined : app.rollouts[rollout.from]?.release
  const old = before === undefined ? "the previous release" : shortCommit(before)
  // Until the new release has started, the previous one may be better than none.
  if (rollout.hadTraffic && hasCutOver(app, rollout))
    return `${old} does not work with the data after the migration of ${shortCommit(rollout.release)}: fix forward with a new commit. To return all the same, first run: immunity override ${app.app} --for 15m --reason WHY`
  if (contract.length === 0 || rollout.phase.name !== "succeeded") return undefined
  return `${shortCommit(rollout.release)} removed data that ${old} may need (contract migration ${contract.join(", ")}): fix forward with a new commit. If you know that ${old} is compatible, run immunity override first`
}
