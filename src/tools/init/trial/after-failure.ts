import { type Diagnosis, diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { explanationOf, listeningProblem } from "../../../agent/diagnosis/remedy.ts"
import type { InstanceSockets } from "../../../ports/compute.ts"
import { buildHost } from "../../../preflight/throwaway/stand-ins.ts"
import { passesPort } from "../listening.ts"
import { isImage, type Plan } from "../plan.ts"
import { startText } from "../shell-text.ts"
import { byTrial, sourceOfValue } from "../sources.ts"
import { withObservedServices } from "./connections.ts"
import { correctionOf } from "./corrections.ts"
import { placeWrites } from "./place-writes.ts"
import type { RunReport } from "./run-report.ts"
import { missingSettings } from "./settings-template.ts"
import { committedHost } from "./source-archive.ts"
import { type Context, type Correction, retry, type Step, stopped } from "./trial-state.ts"

/** Corrects the cause of a failed run, or stops with what is missing. */
export function afterFailure(before: Plan, report: RunReport, problem: string, context: Context): Step {
  const { outcome, log, writes } = report
  const sockets = outcome.kind === "not-listening" ? outcome.sockets : undefined
  const listensElsewhere = sockets !== undefined && listeningProblem(sockets) !== undefined
  const diagnosis = listensElsewhere ? undefined : diagnose(log)
  const corrected = listensElsewhere
    ? withCorrectedPort(before, sockets)
    : correctionOf({ ...report, ...context, plan: before, cause: diagnosis?.cause })
  const observed = withObservedServices(placeWrites(before, writes, context.files), report)
  const plan = withoutGuesses(outcome.kind === "release-failed" ? withoutGuessedRelease(observed) : observed)
  const otherwise = stopped(plan, explained(problem, diagnosis, report, plan, context), log)
  if (!corrected || !context.mayUse(corrected.plan)) return otherwise
  const isGuess =
    corrected.plan.listen !== before.listen ||
    (corrected.plan.guessedVariables?.length ?? 0) > (before.guessedVariables?.length ?? 0)
  return retry(isGuess ? { ...corrected, otherwise } : corrected)
}

function withCorrectedPort(plan: Plan, { listeners, port }: InstanceSockets): Correction | undefined {
  if (listeners.some((one) => one.port === port)) return undefined
  if (!isImage(plan)) return withPortOption(plan)
  // An image need not expose the port that it listens on.
  const ports = listeners.flatMap((one) => (one.isLoopback ? [] : one.port))
  if (ports.length === 0) return undefined
  const PORT = String(Math.min(...ports))
  return { plan: { ...plan, env: { ...plan.env, PORT } }, because: `it listens on port ${PORT}` }
}

/** The repository does not show the options of a program that it installs. */
function withPortOption(plan: Plan): Correction | undefined {
  if (passesPort(startText(plan) ?? "")) return undefined
  const options = ["--port $PORT"]
  return {
    plan: { ...plan, listen: { ...plan.listen, options } },
    because: `it listens on another port, so the trial passes ${options[0]}`,
  }
}

/** Only a command that the project declares stays in the file although it fails. */
const withoutGuessedRelease = (plan: Plan): Plan =>
  sourceOfValue(plan, "release") === byTrial ? { ...plan, release: undefined } : plan

/** Stand-ins that did not help are nothing to ask the user for. */
const withoutGuesses = (plan: Plan): Plan => {
  const isKnown = (name: string): boolean => !plan.guessedVariables?.includes(name)
  return {
    ...plan,
    variables: plan.variables?.filter(isKnown),
    buildConfig: plan.buildConfig?.filter(isKnown),
  }
}

function explained(
  problem: string,
  diagnosis: Diagnosis | undefined,
  { outcome, log, connections }: RunReport,
  plan: Plan,
  { app, isIsolated, isConfined, project }: Context,
): string {
  // The log of an image's build names every file that it copies, so it is no evidence.
  if (outcome.kind === "build-failed" && isImage(plan)) return problem
  const settings = missingSettings(project, log)
  if (settings !== undefined) return settings
  if (log.includes(committedHost))
    return "a committed .env file overrides the database's address. Remove that line from the file, or let variables take precedence over it"
  if (log.includes(buildHost))
    return outcome.kind === "build-failed"
      ? "its build connects to the database, which the trial provides only to a built release. Move that step to release, or render those pages on request; the first release shows whether the rest works"
      : "its build stores the address of the database, which differs between regions. Read that variable when the application starts"
  const isUnreachable = diagnosis?.cause?.kind === "database-unreachable"
  if (isUnreachable && !isIsolated)
    return "it needs its database, which the trial provides only without --trial-network"
  // The reason of a failed build already quotes its log.
  if (!diagnosis || outcome.kind === "build-failed" || !(diagnosis.isError || outcome.kind === "exited"))
    return problem
  // A process that restarts its application keeps running without it.
  const failure = outcome.kind === "not-listening" ? "it does not listen on $PORT" : problem
  if (isUnreachable && connections.length === 0)
    return `${failure}: ${diagnosis.line.replace(/\.$/, "")}. The trial found no variable that leads it to a disposable database; read the whole address from one, such as DATABASE_URL`
  // The trial has already set every variable that it could, and the project's own module is no dependency.
  const { cause } = diagnosis
  const isOwn =
    cause?.kind === "missing-package" &&
    project.files.some((file) => file.split(/[/.]/).includes(cause.name.split(".")[0] ?? ""))
  const isSet = isUnreachable || isOwn || cause?.kind === "missing-variable"
  return `${failure}: ${isSet ? diagnosis.line : explanationOf(diagnosis, { app, isImage: isImage(plan), hasPrivateLayer: !isConfined || plan.writable?.includes("/") })}`
}
