import { isProblem, ofKind } from "../conditions/condition.ts"
import { knownHooks } from "../hooks/hooks.ts"
import { buildOf, changedKeys, changesBetween, commitOf } from "../model/configuration.ts"
import { formatDuration } from "../model/durations.ts"
import { type RolloutNumber, shortCommit } from "../model/ids.ts"
import {
  type Application,
  type Commit,
  configPathOf,
  type Quarantine,
  type Region,
  type Release,
} from "../state/application.ts"
import { liveCommits, productionRegions, stableIn } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"
import {
  awaitsFirstFile,
  blockOf,
  configurationBase,
  newestUnskipped,
  releaseOf,
} from "../state/soundness.ts"
import { clause, type Description, fixAdvice, type Situation, stoppedRelease } from "./description.ts"
import { inProduction } from "./text.ts"

export const unaffected = "Running instances are unaffected."

export function building({ app, at, conditions }: Situation): Description | undefined {
  const commit = app.commits.find(({ state }) => state.name === "building")
  if (commit?.state.name !== "building") return undefined
  const { job, since, rebuilds } = commit.state
  const name = `${shortCommit(commit.id)} "${commit.subject.slice(0, 60)}"`
  const elapsed = `${formatDuration(at - since)} so far`
  const queued = ofKind(conditions, "job-queued").find((condition) => condition.job === job)
  if (queued)
    return {
      sentence: `${name} is waiting to be built (${elapsed}): ${queued.message}; ${inProduction(app)}.`,
      ...(rebuilds === undefined && {
        hint: `To build it first: immunity deploy ${app.app} ${shortCommit(commit.id)} --hotfix --reason WHY`,
      }),
      explains: queued,
    }
  return {
    sentence: `${name} is being ${rebuilds === undefined ? "built" : "rebuilt"} (${elapsed}); ${inProduction(app)}.`,
    hint: `Build log: immunity logs ${job}`,
  }
}

export function buildBlocked({ app, conditions }: Situation): Description | undefined {
  const cause = ofKind(conditions, "job-blocked").find(
    (condition) =>
      isProblem(condition) &&
      app.commits.some(({ state }) => state.name === "building" && state.job === condition.job),
  )
  return (
    cause && {
      sentence: `Build blocked: ${inProduction(app)}, but the newest commit cannot be built yet: ${clause(cause.message)}.`,
      action: `${unaffected} Fix this problem, and the build starts automatically. A newer commit takes its place.`,
      explains: cause,
    }
  )
}

export const heldByHook = ({ app }: Situation): Description | undefined => blockingHook(app, undefined)

/** The hook that holds a rollout or, without `rollout`, the build of a commit. */
export function blockingHook(app: Application, rollout: RolloutNumber | undefined): Description | undefined {
  const blocking = knownHooks(app).find(
    ({ run }) => run.rollout === rollout && run.stage.startsWith("before-") && run.answer?.passed === false,
  )
  if (!blocking) return undefined
  const { run, rollout: held } = blocking
  const where = held ? `in ${held.region}` : "to be built"
  return {
    sentence: `${shortCommit(held?.release ?? run.commit)} is waiting ${where}: blocked by hook ${run.hook}: ${clause(run.answer?.because ?? "")}.`,
    action: `The hook is retried every 30s. To bypass it, run: immunity override ${app.app} --for 1h --reason WHY`,
    announcement: stoppedRelease,
  }
}

export function refused({ app }: Situation): Description | undefined {
  const commit = newestUnskipped(app)
  if (commit?.state.name !== "refused" || awaitsFirstFile(app)) return undefined
  const { meantFor, lacksFile } = commit.state
  if (meantFor !== undefined)
    return notDeployed(
      app,
      `${nameOf(commit)} has app: ${meantFor} in its immunity.yaml, but this application is named ${app.app}`,
      `${unaffected} Change the file back, or rename the application, which keeps its data, secrets and history: immunity app rename ${app.app} ${meantFor} --reason WHY`,
    )
  if (lacksFile)
    return notDeployed(
      app,
      `${nameOf(commit)} has no ${configPathOf(app.source)}`,
      `${unaffected} Restore the file, or if the application has moved to another folder, run: immunity app source ${app.app} --path FOLDER --reason WHY`,
    )
  const [first = "its immunity.yaml is invalid", ...others] = commit.state.problems
  const more = others.length > 0 ? ` (and ${others.length} more)` : ""
  return notDeployed(
    app,
    `${nameOf(commit)} was rejected: ${shortened(first, 600)}${more}`,
    `${unaffected} Fix immunity.yaml, check it with \`immunity validate\`, then commit and push.`,
  )
}

export function buildFailed({ app }: Situation): Description | undefined {
  const commit = newestUnskipped(app)
  const { rebuild } = app
  if (rebuild?.state === "failed" && rebuild.commit === commit?.id && liveCommits(app).includes(commit.id))
    return notDeployed(
      app,
      `the rebuild of ${titleOf(commit)} failed: ${shortened(rebuild.because, 300)}`,
      `${unaffected} Find the cause with \`immunity logs ${rebuild.job}\`, then push a fix or run: immunity deploy ${app.app} --rebuild`,
    )
  if (commit?.state.name !== "failed") return undefined
  const { configuration = app.configuration.version, policy, job } = commit.state
  if (configuration < app.configuration.version && policy.build.config?.length)
    return notDeployed(
      app,
      `${nameOf(commit)} could not be built, and the configuration has changed since`,
      `${unaffected} If the change fixes the cause (immunity logs ${job}), run: immunity deploy ${app.app}`,
    )
  return notDeployed(
    app,
    `${nameOf(commit)} could not be built: ${shortened(commit.state.because, 300)}`,
    `${unaffected} Find the cause with \`immunity logs ${commit.state.job}\`, then push a fix.`,
  )
}

export function inconclusive({ app }: Situation): Description | undefined {
  const commit = newestUnskipped(app)
  const rollout = commit && lastRolloutOf(app, commit)
  if (!commit || rollout?.phase.name !== "not-proven") return undefined
  const description = notDeployed(
    app,
    `${nameOf(commit)} was rolled back in ${rollout.region}: ${shortened(rollout.phase.because, 300)}`,
    `Nothing is quarantined or locked, and new commits deploy automatically. To retry when there is more traffic, run \`immunity retry ${app.app}#${rollout.number} --reason WHY\`.`,
  )
  return { ...description, rollout: rollout.number }
}

export function quarantined(situation: Situation): Description | undefined {
  const { app } = situation
  const commit = newestUnskipped(app)
  const rebuilt = commit && failedRebuildOf(app, commit)
  const release = rebuilt ?? (commit && releaseOf(app, commit.id))
  const quarantine = release && blockOf(app, release)
  if (!commit || !release || !quarantine) return undefined
  if (productionRegions(app).some((region) => stableIn(app, region)?.release === release.id)) return undefined
  // A reverted setting is reported on its own, and is not the fault of a commit that still serves.
  if (release.reverted && commitOf(configurationBase(app)?.id ?? "") === commit.id) return undefined
  const [cause, fix] = describeQuarantine(situation, release, quarantine)
  const name = rebuilt ? `the rebuild ${shortCommit(rebuilt.id)}` : nameOf(commit)
  const again = rebuilt ? ` To rebuild once more, run: immunity deploy ${app.app} --rebuild` : ""
  // Locks and rollouts already say which release failed, so it needs no reminder.
  return {
    ...notDeployed(app, `${name} is quarantined: ${cause}`, `${unaffected} ${fix}${again}`),
    reminder: undefined,
    rollout: quarantine.rollout,
  }
}

/** The latest rebuild of a commit, if it is quarantined while another build of that commit is live. */
function failedRebuildOf(app: Application, { id }: Commit): Release | undefined {
  const { rebuild } = app
  const release =
    rebuild?.state === "built" && rebuild.commit === id ? app.releases[rebuild.release] : undefined
  const isReplaced = (region: Region): boolean =>
    buildOf(stableIn(app, region)?.release ?? "") !== release?.id
  return release &&
    app.quarantine[release.id] &&
    liveCommits(app).includes(id) &&
    productionRegions(app).every(isReplaced)
    ? release
    : undefined
}

/** After a change of the configuration, the recorded cause may no longer be true. */
function describeQuarantine(
  situation: Situation,
  release: Release,
  quarantine: Quarantine,
): readonly [cause: string, fix: string] {
  const { app } = situation
  const cause = shortened(whyQuarantined(app, quarantine), 300)
  if (quarantine.rollout === undefined) return [cause, "Push a fix."]
  const target = `${app.app}#${quarantine.rollout}`
  const failed = app.releases[app.rollouts[quarantine.rollout]?.release ?? ""] ?? release
  const changes =
    app.revertedRelease === failed.id ? [] : changesBetween(failed.configuration, app.configuration)
  if (changes.length === 0) return [cause, fixAdvice(situation, quarantine.rollout)]
  return [
    `it failed without the later change to ${shortened(changedKeys(changes), 200)}`,
    `If that change fixes the cause (immunity why ${target}), run: immunity retry ${target} --reason WHY`,
  ]
}

export const notDeployed = (app: Application, cause: string, action: string): Description => ({
  sentence: `Not deployed: ${clause(cause)}. Currently, ${inProduction(app)}.`,
  action,
  reminder: `Also, ${clause(cause)}. ${action}`,
})

export const titleOf = ({ id, subject }: Commit): string => `${shortCommit(id)} "${shortened(subject, 60)}"`

const nameOf = (commit: Commit): string => `the newest commit ${titleOf(commit)}`

function lastRolloutOf(app: Application, commit: Commit): Rollout | undefined {
  const release = releaseOf(app, commit.id)
  return release && Object.values(app.rollouts).findLast((rollout) => rollout.release === release.id)
}

/** The failed rollout gives a more specific reason. */
function whyQuarantined(app: Application, { rollout, because }: Quarantine): string {
  const ended = rollout === undefined ? undefined : app.rollouts[rollout]
  if (!ended || !("because" in ended.phase)) return because
  const how = ended.phase.name === "rolled-back" ? "rolled back in" : "failed in"
  return `${how} ${ended.region}: ${ended.phase.because}`
}

const shortened = (text: string, maxLength: number): string =>
  text.length > maxLength ? `${text.slice(0, maxLength)}…` : text
