import { ofKind } from "../conditions/condition.ts"
import { groupOf } from "../instances/groups.ts"
import { changedKeys, changesBetween, commitOf } from "../model/configuration.ts"
import { listOf } from "../model/format-numbers.ts"
import { shortCommit } from "../model/ids.ts"
import { describeIrreversibleChange } from "../releases/irreversible-change.ts"
import { awaitsRollbackBudget } from "../rollout/hold.ts"
import type { Application } from "../state/application.ts"
import { newestRelease } from "../state/newest-release.ts"
import { activeIn, displacedIn, keepsCommit, stableIn } from "../state/places.ts"
import { web } from "../state/process-types.ts"
import { awaitedAddresses } from "../state/region-addresses.ts"
import { configurationBase, isSound, newestCommit, releaseOf } from "../state/soundness.ts"
import { clause, type Description, joinSentences, type Situation } from "./description.ts"
import { interventionNotes } from "./interventions.ts"
import { activeRollouts } from "./operator-actions.ts"
import { keptPasswords } from "./passwords.ts"
import { runningReleaseCommand } from "./release-command.ts"
import { unappliedChanges } from "./services.ts"
import { skippedCommit } from "./source.ts"
import { standInNotes } from "./stand-ins.ts"
import { unsafeStartNotes } from "./unsafe-starts.ts"

/** Matters that an operator must know of in any state, but that are not a state themselves. */
export function notesOn(situation: Situation, headline: Description): readonly string[] {
  const { app, conditions } = situation
  const running = headline.coversReleaseCommand ? undefined : runningReleaseCommand(situation)
  return [
    ...(running ? [joinSentences([running.sentence, running.action])] : []),
    ...displacedReleases(app),
    ...pendingRollbacks(app),
    ...unsafeStartNotes(situation).filter((note) => note !== headline.action),
    ...revertedSettings(app),
    ...keptPasswords(app),
    ...keptDeclarations(app),
    ...addressesInTransit(app),
    ...failedHooks(app),
    ...undeployedCommit(app),
    ...skippedCommit(app),
    ...postponedCommit(app),
    ...standInNotes(app),
    ...idleAutoscalers(app),
    ...unappliedChanges(app),
    ...interventionNotes(situation),
    ...ofKind(conditions, "certificate-expiring", "sticky-address-shared").map(({ message }) => message),
  ].map((note) => `${clause(note)}.`)
}

const displacedReleases = (app: Application): readonly string[] =>
  app.regions.flatMap((region) => {
    const [rollout, successor] = [displacedIn(app, region), activeIn(app, region)]
    return rollout && successor
      ? `${shortCommit(rollout.release)} keeps ${region.weights[rollout.number] ?? 0}% of the traffic in ${region.name} until ${shortCommit(successor.release)} takes it over, because ${describeIrreversibleChange(app, rollout)}`
      : []
  })

/** An urgent release is not halted for what its file lacks, so the owner learns of it here. */
const keptDeclarations = (app: Application): readonly string[] =>
  app.regions.flatMap((region) => {
    const { release = "", losses = [] } = stableIn(app, region) ?? {}
    const kept = losses.flatMap(({ state, region: of, kind, name }) =>
      state === "kept" && of === region.name
        ? kind === "password"
          ? "its password"
          : `the ${kind} ${name}`
        : [],
    )
    return kept.length > 0
      ? `${region.name} keeps ${listOf(kept)}, which the file of ${shortCommit(release)} lacks. The next commit is halted unless it declares them again`
      : []
  })

const addressesInTransit = (app: Application): readonly string[] =>
  app.regions.flatMap((region) =>
    region.stable === undefined
      ? []
      : awaitedAddresses(app, region).map(
          ({ name, holder }) =>
            `${region.name} does not serve ${name} yet, because ${holder.name} still has it from an older commit`,
        ),
  )

const pendingRollbacks = (app: Application): readonly string[] =>
  activeRollouts(app)
    .filter(awaitsRollbackBudget)
    .map(
      ({ release, region, number }) =>
        `The rollback of ${shortCommit(release)} in ${region} (${app.app}#${number}) is pending, because too many automatic rollbacks happened in ten minutes. Its traffic has been sent back to the previous release, and the rollback completes automatically`,
    )

function revertedSettings(app: Application): readonly string[] {
  const stopped = app.releases[app.revertedRelease ?? ""]
  if (!stopped) return []
  const hasMovedOn = app.regions.every(
    (region) => (app.releases[stableIn(app, region)?.release ?? ""]?.order ?? 0) > stopped.order,
  )
  const keys = changedKeys(changesBetween(stopped.configuration, app.configuration))
  const restore = `immunity config restore ${app.app} ${stopped.configuration.version} --reason WHY`
  return hasMovedOn
    ? []
    : [`The change to ${keys} was reverted with ${shortCommit(stopped.id)}. To apply it again: ${restore}`]
}

/** Hooks that ran after a region's latest rollout. */
function failedHooks({ hooks = [], rollouts }: Application): readonly string[] {
  return hooks.flatMap(({ hook, stage, rollout = 0, answer, attempt }) => {
    const region = rollouts[rollout]?.region
    const isLatest = !Object.values(rollouts).some(
      (other) => other.region === region && other.number > rollout && other.phase.name === "succeeded",
    )
    const hasFailed = answer ? !answer.passed : attempt > 1
    if (!stage.startsWith("after-") || !region || !isLatest || !hasFailed) return []
    return [
      `The ${stage} hook ${hook} failed in ${region} (attempt ${attempt}): ${answer?.because ?? "it is being retried"}`,
    ]
  })
}

function idleAutoscalers(app: Application): readonly string[] {
  return app.regions.flatMap((region) =>
    region.policy.autoscale && region.stable !== undefined && !groupOf(region, region.stable, web)
      ? [
          `autoscale has no effect in ${region.name}, because its instances are not a ReplicaSet. It needs --compute kubernetes and the permissions that immunity doctor names`,
        ]
      : [],
  )
}

/** A commit that waits for a configuration change has no rollout that would show it. */
function postponedCommit(app: Application): readonly string[] {
  const newest = newestRelease(app)
  const first = activeRollouts(app).find((one) => one.purpose === "deploy" && keepsCommit(app, one))
  if (!newest || !first || commitOf(newest.id) === commitOf(first.release) || !isSound(app, newest)) return []
  return [
    `${shortCommit(newest.id)} follows in ${first.region} after the configuration change, with all its checks`,
  ]
}

/** The head of the branch, if it could be deployed but an older commit has taken its place. */
function undeployedCommit(app: Application): readonly string[] {
  const head = newestCommit(app)
  const release = head && releaseOf(app, head.id)
  if (!release || !isSound(app, release) || newestRelease(app) === release) return []
  const current = configurationBase(app)
  if (!current || commitOf(current.id) === head.id) return []
  return [
    `The newest commit ${shortCommit(head.id)} is not being deployed, because ${shortCommit(current.id)} was chosen after it. To deploy it: immunity deploy ${app.app}`,
  ]
}
