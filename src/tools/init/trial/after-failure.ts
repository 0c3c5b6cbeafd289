import { type Diagnosis, diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { explanationOf, listeningProblem } from "../../../agent/diagnosis/remedy.ts"
import { buildHost } from "../../../preflight/throwaway/stand-ins.ts"
import { type Guess, isImage } from "../guess.ts"
import { builtOutputs } from "./built-outputs.ts"
import { withObservedServices } from "./connections.ts"
import { correctionOf } from "./corrections.ts"
import { otherStarts } from "./other-starts.ts"
import { placeWrites } from "./place-writes.ts"
import type { RunReport } from "./run-report.ts"
import { missingSettings } from "./settings-template.ts"
import { committedHost } from "./source-archive.ts"
import {
  type Context,
  nextVariant,
  retry,
  type Step,
  type Stopped,
  type TrialState,
  withAlternatives,
} from "./trial-state.ts"

/** Corrects the cause of a failed run, tries another variant, or stops with what is missing. */
export function afterFailure(
  trial: TrialState,
  observation: RunReport,
  problem: string,
  context: Context,
): Step {
  const { outcome, log, writes, help = "" } = observation
  const sockets = outcome.kind === "not-listening" ? outcome.sockets : undefined
  const listensElsewhere = sockets !== undefined && listeningProblem(sockets) !== undefined
  const diagnosis = listensElsewhere ? undefined : diagnose(log)
  const cause = diagnosis?.cause
  const corrected = listensElsewhere
    ? undefined
    : correctionOf({
        ...observation,
        ...context,
        found: trial.found,
        cause,
        hasServed: trial.isConfined && typeof trial.found.start === "string",
      })
  if (corrected) return retry({ ...trial, found: corrected.found }, corrected.because)
  const found = withoutGuesses(
    withObservedServices(placeWrites(trial.found, writes, context.files), observation),
  )
  const isAboutCommand =
    cause === undefined || cause.kind === "unknown-option" || cause.kind === "port-unavailable"
  const isMissingFile =
    cause?.kind === "missing-file" || (cause?.kind === "missing-program" && cause.name.includes("/"))
  const stopped: Stopped = {
    kind: "stopped",
    found,
    problem: explained(problem, diagnosis, observation, found, context),
    log,
    hasBuildFailed: outcome.kind === "build-failed",
    isPlausible: trial.isConfined
      ? typeof found.start === "string" ||
        (isImage(found) && (outcome.kind === "release-failed" || cause?.kind === "database-unreachable"))
      : listensElsewhere || outcome.kind === "running" || !(isAboutCommand || isMissingFile),
  }
  const because = diagnosis?.isError ? diagnosis.line : problem.replace(/\. .*/, "")
  const { start, worker } = trial.found
  if (trial.isConfined) return nextVariant(trial, stopped, because)
  const hasStartFailed = outcome.kind === "exited" || outcome.kind === "not-listening"
  if (typeof start !== "string" || worker || !hasStartFailed || !(isAboutCommand || isMissingFile))
    return stopped
  const starts = isMissingFile ? [] : otherStarts({ start, help, source: context.source, sockets })
  const alternatives = [
    // The guesses of detection come first, with the corrections since then.
    ...trial.pending.map((other) =>
      typeof other.start === "string" ? { ...trial.found, start: other.start } : other,
    ),
    ...(isMissingFile && found.env.NODE_ENV ? builtOutputs(trial.found, context) : []),
    ...starts.map((other) => ({ ...trial.found, start: other })),
  ]
  return nextVariant(withAlternatives(trial, alternatives), stopped, because)
}

/** Stand-ins that did not help are nothing to ask the user for. */
const withoutGuesses = (found: Guess): Guess => {
  const isKnown = (name: string): boolean => !found.guessedVariables?.includes(name)
  return {
    ...found,
    variables: found.variables?.filter(isKnown),
    buildConfig: found.buildConfig?.filter(isKnown),
  }
}

function explained(
  problem: string,
  diagnosis: Diagnosis | undefined,
  { outcome, log, connections }: RunReport,
  found: Guess,
  { app, isIsolated, project }: Context,
): string {
  const settings = missingSettings(project, log)
  if (settings !== undefined) return settings
  if (log.includes(committedHost))
    return "a committed .env file overrides the database's address. Remove that line from the file, or let variables take precedence over it"
  if (outcome.kind === "build-failed" && log.includes(buildHost))
    return "its build connects to the database, which the trial provides only to a built release. Move that step to release, or render those pages on request; the first release shows whether the rest works"
  const isUnreachable = diagnosis?.cause?.kind === "database-unreachable"
  if (isUnreachable && !isIsolated)
    return "it needs its database, which the trial provides only without --trial-network"
  // The reason of a failed build already quotes its log.
  if (!diagnosis || outcome.kind === "build-failed" || !(diagnosis.isError || outcome.kind === "exited"))
    return problem
  if (isUnreachable && connections.length === 0)
    return `${problem}: ${diagnosis.line.replace(/\.$/, "")}. The trial found no variable that leads it to a disposable database; read the whole address from one, such as DATABASE_URL`
  // The trial has already set every variable that it could.
  const isSet = isUnreachable || diagnosis.cause?.kind === "missing-variable"
  return `${problem}: ${isSet ? diagnosis.line : explanationOf(diagnosis, { app, isImage: isImage(found) })}`
}
