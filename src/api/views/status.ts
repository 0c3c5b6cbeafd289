import {
  acceptable,
  activeRollouts,
  decisionsAbout,
  hasTimedOut,
  needsOperator,
} from "../../core/lifecycle/operator-actions.ts"
import { leftOver } from "../../core/lifecycle/remove.ts"
import { recoveryAdvice, whyBehind } from "../../core/lifecycle/stale-journal.ts"
import { shortCommit } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import { acceptCommand } from "../../core/releases/intended-changes.ts"
import { newestCommit } from "../../core/releases/soundness.ts"
import { terminal } from "../../core/rollout/rollout.ts"
import type { Application } from "../../core/state/application.ts"
import { productionRegions } from "../../core/state/places.ts"
import type { AppSummary, Tone } from "../contract/views.ts"
import { drillAttention } from "./drills.ts"
import { externalBadge, externalStatus } from "./external.ts"
import { formatCommand } from "./format-command.ts"
import { remedyFor } from "./holds.ts"
import { heldByHook } from "./hooks.ts"
import { stuckNewest } from "./newest-commit.ts"
import { isDown, outageOf } from "./outage.ts"
import { crashLoopIn, crashLoopOf } from "./processes.ts"
import { runningReleaseCommand } from "./release-command.ts"
import { removalStatus } from "./removal.ts"
import { summaryOf } from "./rollout-view.ts"
import { maintenanceOf, statusNotes } from "./status-notes.ts"
import { attentionOf } from "./strength.ts"
import { errorsOf, nothingToDo, troubleOf, withNotes } from "./trouble.ts"
import { formatDuration } from "./words.ts"

type StatusMessage = Pick<AppSummary, "sentence" | "todo">

/** An application's status and the operator's next step, chosen by urgency. */
export function statusMessage(
  app: Application,
  problems: ReadonlyMap<string, string>,
  at: Instant,
): StatusMessage {
  if (app.ahead)
    return {
      sentence: `Changes are suspended: ${whyBehind(app.ahead)}.`,
      todo: `${recoveryAdvice(app)}. This status shows the journal's state.`,
    }
  if (app.removed) return removalStatus(app, app.removed, problems)
  if (app.external) return externalStatus(app, app.external)
  const stuck = stuckNewest(app)
  // Locks and rollouts already say which release was blocked.
  const besides = stuck && !stuck.blocked ? ` Also, ${stuck.sentence}. ${stuck.todo}` : ""
  const status =
    outageOf(app, problems, at) ??
    restoring(app, problems, at) ??
    failingRequests(app, problems, at) ??
    locked(app, at, besides) ??
    paused(app, besides) ??
    awaitingDecision(app, at, besides) ??
    moving(app, problems, at, besides) ??
    building(app, problems, at) ??
    heldByHook(app) ??
    crashLoopOf(app, app.regions, at) ??
    idle(app, problems, at, besides)
  const notes = [...releaseCommandNote(app, status, problems, at), ...statusNotes(app)]
  const maintenance = maintenanceOf(app)
  if (!maintenance) return withNotes(status, notes, problems)
  const others = [status.sentence, status.todo.replace(nothingToDo, "").trim(), ...notes]
  return withNotes(maintenance, others.filter(Boolean), problems)
}

/** Names a running release command wherever the headline is about something else. */
function releaseCommandNote(
  app: Application,
  { sentence }: StatusMessage,
  problems: ReadonlyMap<string, string>,
  at: Instant,
): readonly string[] {
  const running = runningReleaseCommand(app, problems, at)
  const rollout = app.rollouts[app.releaseJob?.rollout ?? 0]
  if (!running || !rollout || sentence.includes(running.sentence)) return []
  const isHeadline = rollout.phase.name === "provisioning" && sentence === summaryOf(app, rollout).sentence
  return isHeadline ? [] : [`${running.sentence} ${running.todo}`]
}

/** A rollback runs under a lock, and matters more than the lock does. */
function restoring(
  app: Application,
  problems: ReadonlyMap<string, string>,
  at: Instant,
): StatusMessage | undefined {
  const rollout = activeRollouts(app).find(({ restores }) => restores)
  if (!rollout || needsOperator(rollout)) return undefined
  const sentence = `Rolling back ${rollout.region} to ${shortCommit(rollout.release)}.`
  const trouble = troubleOf(app, rollout, problems, at)
  return {
    sentence: `${sentence} ${(trouble ?? summaryOf(app, rollout)).sentence}`,
    todo: trouble?.todo ?? remedyFor(app, rollout) ?? "Traffic moves as soon as its instances are healthy.",
  }
}

/** Failing requests are more urgent than a lock, so they are reported first. */
function failingRequests(
  app: Application,
  problems: ReadonlyMap<string, string>,
  at: Instant,
): StatusMessage | undefined {
  const errors = crashLoopOf(app, productionRegions(app), at) ?? errorsOf(app, problems, at)
  const lock = errors && locked(app, at, "", "failing")
  return lock
    ? { sentence: errors.sentence, todo: `${errors.todo.replace(/\.$/, "")}. ${lock.sentence}. ${lock.todo}` }
    : errors
}

function locked(
  app: Application,
  at: Instant,
  besides: string,
  failing?: "failing",
): StatusMessage | undefined {
  const [lock] = app.locks
  if (!lock) return undefined
  const rollout = lock.rollout === undefined ? undefined : app.rollouts[lock.rollout]
  const region = app.regions.find(({ name }) => name === rollout?.region)
  const isAlone = rollout !== undefined && region?.stable === undefined && region?.active === rollout.number
  const serves = isAlone && (region.weights[rollout.number] ?? 0) > 0
  const keepsTraffic =
    rollout !== undefined &&
    (region?.stable === rollout.number
      ? app.quarantine[rollout.release] !== undefined
      : rollout.phase.name === "holding" && rollout.phase.hold.weight === "frozen" && rollout.hadTraffic)
  const users = serves
    ? `${shortCommit(rollout.release)} is still receiving traffic in ${region.name}, because there is no previous release`
    : keepsTraffic
      ? `${shortCommit(rollout.release)} is still receiving traffic in ${rollout.region}`
      : `${failing ? "" : "Traffic is safe: "}${inProduction(app)}`
  const back = serves
    ? acceptable(app, [{ type: "rollback", rollout: rollout.number, reason: "WHY" }], at).map(
        (command) => ` To take the region offline instead, run: ${formatCommand(app.app, command)}.`,
      )
    : []
  const unlock = formatCommand(app.app, {
    type: "unlock",
    lock: lock.id,
    reason: "WHY",
    preventive: undefined,
  })
  const accept = rollout && acceptCommand(app, rollout)
  const next = accept ? `If the change is intended, run: ${accept}. Otherwise` : "Review the change, then"
  return {
    sentence: `Locked: ${lock.because}`,
    todo: `${users}. ${next} unlock with a reason: ${unlock}.${back.join("")} You can then deploy a fix.${besides}`,
  }
}

function paused(app: Application, besides: string): StatusMessage | undefined {
  if (!app.paused) return undefined
  const [stands] = activeRollouts(app)
  const waits = stands ? ` ${summaryOf(app, stands).sentence}` : ""
  return {
    sentence: `Paused by ${app.paused.by}: ${app.paused.reason.replace(/\.$/, "")}; ${inProduction(app)}.${waits}`,
    todo: `To resume deployments, run: immunity resume ${app.app} --reason WHY${besides && `.${besides}`}`,
  }
}

function awaitingDecision(app: Application, at: Instant, besides: string): StatusMessage | undefined {
  const rollout = activeRollouts(app).find(needsOperator)
  if (!rollout) return undefined
  const orders = acceptable(app, decisionsAbout(rollout), at).map((command) =>
    formatCommand(app.app, command),
  )
  const task =
    rollout.phase.name === "holding" && hasTimedOut(rollout.phase.hold)
      ? "Fix the metric, then resume the rollout"
      : `Rollout ${rollout.number} in ${rollout.region} needs your decision`
  const accept = acceptCommand(app, rollout)
  const intended = accept ? `If the change is intended, run: ${accept}. ` : ""
  return {
    sentence: summaryOf(app, rollout).sentence,
    todo: `${intended}${task}: ${orders.join(", or ")}.${besides}`,
  }
}

function moving(
  app: Application,
  problems: ReadonlyMap<string, string>,
  at: Instant,
  besides: string,
): StatusMessage | undefined {
  const rollouts = activeRollouts(app).filter(({ phase }) => !terminal(phase))
  for (const rollout of rollouts) {
    const trouble = troubleOf(app, rollout, problems, at)
    if (trouble) return { ...trouble, todo: `${trouble.todo}${besides}` }
    const remedy = remedyFor(app, rollout)
    if (remedy)
      return { sentence: summaryOf(app, rollout).sentence, todo: `${remedy}${besides && `.${besides}`}` }
  }
  const [rollout] = rollouts
  if (!rollout) return undefined
  return {
    sentence: summaryOf(app, rollout).sentence,
    todo: besides ? `This rollout needs no action.${besides}` : nothingToDo,
  }
}

function building(
  app: Application,
  problems: ReadonlyMap<string, string>,
  at: Instant,
): StatusMessage | undefined {
  const commit = app.commits.find(({ state }) => state.name === "building")
  if (commit?.state.name !== "building") return undefined
  const { since, job } = commit.state
  const [, unbuilt] = [...problems].find(([part]) => /^job .*-build-/.test(part)) ?? []
  if (unbuilt !== undefined)
    return {
      sentence: `Build blocked: ${inProduction(app)}, but the newest commit cannot be built yet: ${unbuilt.replace(/\.$/, "")}.`,
      todo: "Running instances are unaffected. Fix this problem, and the build starts automatically.",
    }
  return {
    sentence: `${shortCommit(commit.id)} "${commit.subject.slice(0, 60)}" is being built (${formatDuration(at - since)} so far); ${inProduction(app)}.`,
    todo: `${nothingToDo} Build log: immunity logs ${job}`,
  }
}

function idle(
  app: Application,
  problems: ReadonlyMap<string, string>,
  at: Instant,
  besides: string,
): StatusMessage {
  const runs = inProduction(app)
  const weak = needsAttention(app)
  if (weak)
    return {
      sentence: `A recovery drill failed: ${weak}.`,
      todo: `Recovery from a real failure may fail too. Investigate with immunity why, immunity logs and immunity servers.${besides}`,
    }
  const stuck = stuckNewest(app)
  if (stuck) return { sentence: `Not deployed: ${stuck.sentence}. Currently, ${runs}.`, todo: stuck.todo }
  const unread = problems.get("source")
  if (unread !== undefined)
    return {
      sentence: `The repository cannot be read: ${unread.replace(/\.$/, "")}. Currently, ${runs}.`,
      todo:
        app.commits.length > 0
          ? "Running instances are unaffected. Restore access to the repository, and deployments resume automatically."
          : `Fix this problem, or correct the URL: immunity app add URL --name ${app.app}`,
    }
  const left = withdrawnInProduction(app, at) ?? abandoned(app)
  if (left) return left
  const trouble = routerTrouble(problems)
  const todo = trouble ?? nothingToDo
  if (!newestCommit(app))
    return { sentence: `No commit has been read from ${app.source.branch} yet; ${runs}.`, todo }
  const label = trouble
    ? "Router problem"
    : statusBadge(app).tone === "ok" && ![...problems.keys()].some((part) => part.startsWith("server "))
      ? "Healthy"
      : "Idle"
  return { sentence: `${label}: ${runs}.`, todo }
}

/** Such as a port that cannot be opened, or a file in the folder of certificates that cannot be read. */
function routerTrouble(problems: ReadonlyMap<string, string>): string | undefined {
  const found = [...problems].find(([part]) => part.startsWith("router "))
  return found && `Fix the router on server ${found[0].slice("router ".length)}: ${found[1]}`
}

/** A force push does not move traffic, so the status reports that a withdrawn commit is live. */
function withdrawnInProduction(app: Application, at: Instant): StatusMessage | undefined {
  const region = app.regions.find(({ policy, stable }) => {
    const release = stable === undefined ? undefined : app.rollouts[stable]?.release
    return policy.production && release !== undefined && app.releases[release]?.withdrawn
  })
  const rollout = region?.stable === undefined ? undefined : app.rollouts[region.stable]
  if (!region || !rollout) return undefined
  const back = acceptable(app, [{ type: "rollback", rollout: rollout.number, reason: "WHY" }], at).map(
    (command) => ` Or roll it back: ${formatCommand(app.app, command)}`,
  )
  return {
    sentence: `${shortCommit(rollout.release)} is live in ${region.name}, but a force push removed it from ${app.source.branch}.`,
    todo: `Push a commit to replace it.${back.join("")}`,
  }
}

/** A region deleted from immunity.yaml may still have traffic, so only an operator removes it. */
function abandoned(app: Application): StatusMessage | undefined {
  const [region] = leftOver(app)
  if (!region) return undefined
  const command = formatCommand(app.app, { type: "remove-region", region: region.name, reason: "WHY" })
  return {
    sentence: `Region ${region.name} was removed from immunity.yaml but is still running; ${inProduction(app)}.`,
    todo: `When it is no longer needed, run: ${command}`,
  }
}

/** Where no region counts as production, the release of the last region is described. */
function inProduction(app: Application): string {
  const last = app.regions.findLast(({ stable }) => stable !== undefined)
  if (last?.stable !== undefined && !app.regions.some(({ policy }) => policy.production)) {
    const serves = app.rollouts[last.stable]?.release
    if (serves) return `${shortCommit(serves)} is live in ${last.name}`
  }
  const serving = app.regions.find(({ policy, stable }) => policy.production && stable !== undefined)
  const release = serving?.stable === undefined ? undefined : app.rollouts[serving.stable]?.release
  return release ? `${shortCommit(release)} is live in production` : "nothing is in production yet"
}

/** The state in few words for lists, chosen by the same urgency as the full sentence. */
export function statusBadge(app: Application): Pick<AppSummary, "tone" | "word"> {
  if (app.ahead) return { tone: "wait", word: "Held" }
  if (app.removed)
    return app.removed.clearedAt === undefined
      ? { tone: "busy", word: "Being removed" }
      : { tone: "none", word: "Removed" }
  if (app.regions.some(isDown)) return { tone: "bad", word: "Down" }
  if (productionRegions(app).some((region) => crashLoopIn(app, region)))
    return { tone: "bad", word: "Crash loop" }
  if (app.locks.length > 0) return { tone: "bad", word: "Locked" }
  if (maintenanceOf(app)) return { tone: "wait", word: "Maintenance" }
  if (app.paused) return { tone: escalateTone(app, "wait"), word: "Paused" }
  if (app.external) return externalBadge(app.external)
  const under = activeRollouts(app).filter(({ phase }) => !terminal(phase))
  if (under.some(needsOperator)) return { tone: escalateTone(app, "wait"), word: "Needs a decision" }
  if (under.some((rollout) => remedyFor(app, rollout) !== undefined))
    return { tone: escalateTone(app, "wait"), word: "Held" }
  if (under.length > 0) return { tone: escalateTone(app, "busy"), word: "Deploying" }
  if (needsAttention(app) !== undefined) return { tone: "bad", word: "Drill failed" }
  if (app.commits.some(({ state }) => state.name === "building")) return { tone: "busy", word: "Building" }
  const stuck = stuckNewest(app)
  if (stuck) return { tone: "wait", word: stuck.word }
  // A preview has no production: there the region that it has counts.
  const hasProduction = app.regions.some(({ policy }) => policy.production)
  return app.regions.some(({ policy, stable }) => policy.production === hasProduction && stable !== undefined)
    ? { tone: "ok", word: "Healthy" }
    : { tone: "none", word: "No release" }
}

/** A drill that needs attention makes the tone `bad`, also where the sentence is about a rollout. */
const escalateTone = (app: Application, tone: Tone): Tone =>
  needsAttention(app) === undefined ? tone : "bad"

/** The first drill result that needs attention. */
const needsAttention = (app: Application): string | undefined =>
  app.regions.flatMap((region) => attentionOf(app, region) ?? drillAttention(app, region) ?? [])[0]
