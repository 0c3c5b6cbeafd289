import { acceptable } from "../../core/lifecycle/operator-actions.ts"
import { shortCommit } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import { blockerOf } from "../../core/rollout/blockers.ts"
import { underway } from "../../core/rollout/evolve-rollout.ts"
import { errorVerdict } from "../../core/rollout/failing-baseline.ts"
import { awaitsRollbackBudget } from "../../core/rollout/hold.ts"
import { awaitsReleaseCommand } from "../../core/rollout/release-command.ts"
import type { Rollout } from "../../core/rollout/rollout.ts"
import type { Application, Region } from "../../core/state/application.ts"
import type { Command } from "../../core/state/input.ts"
import { activeIn, stableIn } from "../../core/state/places.ts"
import type { AppSummary } from "../contract/views.ts"
import { formatCommand } from "./format-command.ts"
import { heldByHook } from "./hooks.ts"
import { runningReleaseCommand } from "./release-command.ts"
import { formatDuration } from "./words.ts"

type StatusMessage = Pick<AppSummary, "sentence" | "todo">

/** A problem that delays a rollout but needs no approval. */
export function troubleOf(
  app: Application,
  rollout: Rollout,
  problems: ReadonlyMap<string, string>,
  at: Instant,
): StatusMessage | undefined {
  const frozen = blockerOf(app, rollout, at)
  if (frozen?.why === "frozen" && frozen.until !== undefined && waits(rollout))
    return {
      sentence: `${shortCommit(rollout.release)} is waiting in ${rollout.region} until ${minute(frozen.until)}: ${frozen.because}.`,
      todo:
        "The rollout then continues automatically. To bypass the freeze, run: " +
        `immunity override ${app.app} --for 1h --reason WHY`,
    }
  const held = heldByHook(app, rollout.number)
  if (held) return held
  const now = underway(rollout.phase)
  if (!now) return undefined
  const what = shortCommit(rollout.release)
  const forMs = formatDuration(at - now.since)
  const first = (start: string) => [...problems].find(([part]) => part.startsWith(start))
  const routes = routingProblem(rollout, problems)
  if (routes !== undefined)
    return {
      sentence: `${what} has been unable to receive traffic in ${rollout.region} for ${forMs}: ${clause(routes)}.`,
      todo: "Fix this problem, and the rollout continues automatically. Or push a commit that avoids it.",
    }
  const [, test] = first(`job ${app.app}-test-r${rollout.number}-`) ?? []
  if (now.name === "verifying" && test !== undefined)
    return {
      sentence: `${what} is waiting to be tested in ${rollout.region}: ${clause(test)}.`,
      todo: "Fix this problem, and the rollout continues automatically.",
    }
  if (now.name !== "provisioning") return undefined
  if (awaitsReleaseCommand(app, rollout)) return releaseCommandTrouble(app, rollout, problems)
  const until = `The rollout fails unless its instances are healthy within ${formatDuration(now.deadline - at)}`
  const [, start] = first("start ") ?? []
  if (start !== undefined)
    return {
      sentence: `${what} cannot start in ${rollout.region}: ${clause(start)}.`,
      todo: `${until}.`,
    }
  const [part, health] = first(`health ${app.app}-${rollout.region}-r${rollout.number}-`) ?? []
  if (part === undefined || health === undefined) return undefined
  return {
    sentence: `${what} has been unhealthy in ${rollout.region} for ${forMs}: ${clause(health)}.`,
    todo: `${until}. Check the log: immunity logs ${part.slice("health ".length)}`,
  }
}

function releaseCommandTrouble(
  { app, releaseJob }: Application,
  { number, release }: Rollout,
  problems: ReadonlyMap<string, string>,
): StatusMessage | undefined {
  const problem =
    releaseJob && (problems.get(`job ${releaseJob.job}`) ?? problems.get(`server ${releaseJob.server}`))
  if (!problem) return undefined
  return {
    sentence: `${shortCommit(release)} is waiting for a release command on server ${releaseJob.server}: ${clause(problem)}.`,
    todo: `Fix this problem, and the rollout continues automatically. To cancel it: immunity rollback ${app}#${number}`,
  }
}

/** Whether a problem may keep users from being served; most applications have none. */
export const affectsTraffic = (problems: ReadonlyMap<string, string>): boolean =>
  [...problems.keys()].some((part) => /^(errors|unreachable|routes|no certificate) /.test(part))

/** Why a router cannot send traffic to a rollout, such as a port in use. An operator must fix it. */
export function routingProblem(
  { phase }: Rollout,
  problems: ReadonlyMap<string, string>,
): string | undefined {
  const now = underway(phase)
  if (now?.name !== "shifting" || now.reachedAt !== undefined) return undefined
  return [...problems].find(([part]) => part.startsWith("routes "))?.[1]
}

/** Between two steps, or before the first. */
const waits = ({ phase }: Rollout): boolean =>
  phase.name === "queued" ||
  phase.name === "verifying" ||
  (phase.name === "holding" && phase.hold.why === "frozen")

/** `2026-12-24 16:00 UTC` */
const minute = (at: Instant): string => `${new Date(at).toISOString().slice(0, 16).replace("T", " ")} UTC`

/** Reports failing requests in any phase, because the analysis may have missed them. */
export function errorsOf(
  app: Application,
  problems: ReadonlyMap<string, string>,
  at: Instant,
): StatusMessage | undefined {
  const failing = app.regions.filter(({ name }) => problems.has(`errors ${name}`))
  const production = failing.find(({ policy }) => policy.production)
  const other = production ? undefined : (unreached(problems) ?? uncertified(problems))
  const region = production ?? failing[0]
  if (other || !region) return other
  const { name } = region
  const problem = problems.get(`errors ${name}`) ?? ""
  const side = suspectedReleaseCommand(app, region, problems, at) ?? failingSide(app, region)
  if (side)
    return {
      sentence: `Requests in ${name} are failing: ${clause(problem)}. ${side.sentence}`,
      todo: side.todo,
    }
  const serving = activeIn(app, region)?.hadTraffic ? region.active : (region.stable ?? region.active)
  const release = serving === undefined ? undefined : app.rollouts[serving]?.release
  const back: readonly Command[] =
    serving === undefined ? [] : [{ type: "rollback", rollout: serving, reason: "WHY" }]
  const [command] = acceptable(app, back, at)
  const what = release === undefined ? "" : `; ${shortCommit(release)} is live there`
  return {
    sentence: `Requests in ${name} are failing: ${clause(problem)}${what}.`,
    todo:
      `Check the instance logs (immunity servers ${app.app}, immunity logs), then push a fix.` +
      (command ? ` If that release is the cause, run: ${formatCommand(app.app, command)}` : ""),
  }
}

/** A migration can lock the data of the release that is serving. */
function suspectedReleaseCommand(
  app: Application,
  { name }: Region,
  problems: ReadonlyMap<string, string>,
  at: Instant,
): StatusMessage | undefined {
  const running = problems.has(`release command ${name}`)
    ? runningReleaseCommand(app, problems, at)
    : undefined
  return (
    running && {
      ...running,
      sentence: `${running.sentence} The errors began after it started, so it may be the cause.`,
    }
  )
}

/** During a rollout, says so if the errors do not come from the new release, which may well be the fix. */
function failingSide(app: Application, region: Region): StatusMessage | undefined {
  const [active, stable] = [activeIn(app, region), stableIn(app, region)]
  if (!active || !stable || !underway(active.phase)) return undefined
  const [next, previous] = [shortCommit(active.release), shortCommit(stable.release)]
  const details = `immunity why ${app.app}#${active.number}`
  if (awaitsRollbackBudget(active))
    return {
      sentence: `This includes the time before ${next} failed its analysis and lost its traffic.`,
      todo: `To complete its rollback now, run: immunity rollback ${app.app}#${active.number} --reason WHY`,
    }
  const { canary, control } = errorVerdict(active, active.lastLook?.verdicts ?? []) ?? {}
  const isBaseline =
    active.expedited ||
    !region.weights[active.number] ||
    (canary && control && control.value > 2 * canary.value)
  if (isBaseline) {
    const approve = active.phase.name === "holding" && active.phase.hold.proposal === "advance"
    return {
      sentence: `The errors come from the previous release ${previous}, not from ${next}.`,
      todo: approve
        ? `To promote ${next}, run: immunity approve ${app.app}#${active.number} --reason WHY`
        : `Rolling back ${next} would not help. Follow its rollout: ${details}`,
    }
  }
  if (!region.weights[stable.number] || (canary && control && canary.value > 2 * control.value))
    return undefined
  return {
    sentence: `${previous} and ${next} both receive traffic, and the errors cannot be attributed to one of them yet.`,
    todo: `Compare them: ${details}. If ${next} is the cause: immunity rollback ${app.app}#${active.number} --reason WHY`,
  }
}

function unreached(problems: ReadonlyMap<string, string>): StatusMessage | undefined {
  const [part, problem] = [...problems].find(([name]) => name.startsWith("unreachable ")) ?? []
  if (part === undefined || problem === undefined) return undefined
  return {
    sentence: `Region ${part.slice("unreachable ".length)} is unreachable: ${clause(problem)}.`,
    todo: "Free the listen address or change it in immunity.yaml. Traffic then resumes automatically.",
  }
}

function uncertified(problems: ReadonlyMap<string, string>): StatusMessage | undefined {
  const [part, problem] = [...problems].find(([name]) => name.startsWith("no certificate ")) ?? []
  if (part === undefined || problem === undefined) return undefined
  const host = part.slice("no certificate ".length)
  return { sentence: `${host} is unreachable over TLS.`, todo: sentenceOf(problem) }
}

/** Adds notes and problems with certificates or stickiness, each with its remedy, to a sentence about something else. */
export function withNotes(
  status: StatusMessage,
  notes: readonly string[],
  problems: ReadonlyMap<string, string>,
): StatusMessage {
  const fixable = [...problems].flatMap(([part, problem]) =>
    /^(no )?certificate |^sticky$/.test(part) ? [problem] : [],
  )
  const more = [...notes, ...fixable]
    .map(sentenceOf)
    .filter((sentence) => !status.todo.includes(sentence))
    .join(" ")
  if (more === "") return status
  const todo = status.todo.replace(nothingToDo, "").trim()
  return { sentence: status.sentence, todo: todo === "" ? more : `${sentenceOf(todo)} ${more}` }
}

export const nothingToDo = "No action is needed."

const sentenceOf = (text: string): string => `${clause(text)}.`

const clause = (text: string): string => text.replace(/\.$/, "")
