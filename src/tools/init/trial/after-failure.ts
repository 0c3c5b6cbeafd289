import { type Cause, type Diagnosis, diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { explanationOf, folderToAdd, listeningProblem } from "../../../agent/diagnosis/remedy.ts"
import { isReservedVariable } from "../../../core/releases/job-variables.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { withFolder } from "../folders.ts"
import { type Found, isImage } from "../found.ts"
import { variablePattern } from "../listening.ts"
import type { Observation } from "./observation.ts"
import { otherStarts } from "./other-starts.ts"
import { placeWrites } from "./place-writes.ts"
import { type Context, nextVariant, retry, type Step, type Stopped, type Trial } from "./trial-state.ts"

/** No stand-in can replace these variables. */
export const connection = /DATABASE|(^|_)(DB|PG|DSN)(_|$)|POSTGRES|MYSQL|MARIADB|MONGO|REDIS|AMQP|BROKER/
const unsupportedNode = /EBADENGINE|Unsupported (engine|version of Node)|engine "node" is incompatible/
/** The error of any connection from the trial's container, which is no reason to give up its Dockerfile. */
const blockedConnection = /EADDRNOTAVAIL|assign requested address|Address not available/i
const maxConnectionVariables = 6

/** Corrects the cause of a failed run, tries another variant, or stops with what is missing. */
export function afterFailure(
  trial: Trial,
  observation: Observation,
  problem: string,
  context: Context,
): Step {
  const { outcome, log, writes, help = "" } = observation
  const sockets = outcome.kind === "not-listening" ? outcome.sockets : undefined
  const listensElsewhere = sockets !== undefined && listeningProblem(sockets) !== undefined
  const diagnosis = listensElsewhere ? undefined : diagnose(log)
  const cause = diagnosis?.cause
  const corrected = listensElsewhere ? undefined : correction(trial.found, cause, observation, context)
  if (corrected) return retry({ ...trial, found: corrected.found }, corrected.because)
  const found = placeWrites(trial.found, writes, context.files)
  if (
    cause?.kind === "database-unreachable" ||
    (cause?.kind === "missing-variable" && connection.test(cause.name))
  )
    return needsDatabase(found, cause, observation, context.source)
  const isAboutCommand =
    cause === undefined || cause.kind === "unknown-option" || cause.kind === "port-unavailable"
  const isMissingFile = cause?.kind === "missing-program" && cause.name.includes("/")
  const stopped: Stopped = {
    kind: "stopped",
    found,
    problem: isWorthQuoting(diagnosis, observation)
      ? `${problem}: ${explanationOf(diagnosis, { app: context.app, isImage: isImage(found) })}`
      : problem,
    log,
    isPlausible: trial.isConfined
      ? typeof found.start === "string" ||
        (isImage(found) && (outcome.kind === "release-failed" || blockedConnection.test(log)))
      : listensElsewhere || outcome.kind === "running" || !(isAboutCommand || isMissingFile),
  }
  const because = diagnosis?.isError ? diagnosis.line : problem.replace(/\. .*/, "")
  const { start, worker } = trial.found
  if (trial.isConfined) return nextVariant(trial, stopped, because)
  const hasStartFailed = outcome.kind === "exited" || outcome.kind === "not-listening"
  if (typeof start !== "string" || worker || !hasStartFailed || !isAboutCommand) return stopped
  const tried = [...trial.tried, start]
  const starts = [
    ...otherStarts({ start, help, source: context.source, sockets }),
    ...trial.pending.map((other) => String(other.start)),
  ]
  const pending = [...new Set(starts)]
    .filter((other) => !tried.includes(other))
    .map((other) => ({ ...trial.found, start: other }))
  return nextVariant({ ...trial, tried, pending }, stopped, because)
}

/** The reason of a failed build already quotes its log. */
const isWorthQuoting = (diagnosis: Diagnosis | undefined, { outcome }: Observation): diagnosis is Diagnosis =>
  diagnosis !== undefined &&
  outcome.kind !== "build-failed" &&
  (diagnosis.isError || outcome.kind === "exited")

function needsDatabase(found: Found, cause: Cause, { outcome, log }: Observation, source: string): Stopped {
  const read = [...source.matchAll(variablePattern("[A-Z\\d]+"))]
    .map(([, name = ""]) => name)
    .filter((name) => connection.test(name) && name.includes("_") && name === name.toUpperCase())
  const names =
    cause.kind === "missing-variable"
      ? [cause.name]
      : read.length > 0
        ? [...new Set(read)].slice(0, maxConnectionVariables)
        : ["DATABASE_URL"]
  const withNames = (known: readonly string[] = []): readonly string[] => [...new Set([...known, ...names])]
  return {
    kind: "stopped",
    found: {
      ...found,
      variables: withNames(found.variables),
      buildConfig: outcome.kind === "build-failed" ? withNames(found.buildConfig) : found.buildConfig,
    },
    problem: `it needs its database, which a trial run never contacts. Set ${names.join(", ")} as shown below; the first release checks the rest in the sandbox`,
    log,
    isPlausible: true,
  }
}

function correction(
  found: Found,
  cause: Cause | undefined,
  { outcome, log }: Observation,
  { buildLog, ownNode }: Context,
): { readonly found: Found; readonly because: string } | undefined {
  const { variables = [], buildConfig = [], buildEnv = {}, build } = found
  if (cause?.kind === "missing-variable" && !isReservedVariable(cause.name) && !connection.test(cause.name)) {
    const added = (names: readonly string[]): readonly string[] => [...new Set([...names, cause.name])]
    const isBuild = outcome.kind === "build-failed"
    if ((isBuild ? buildConfig : variables).includes(cause.name) && variables.includes(cause.name))
      return undefined
    return {
      found: {
        ...found,
        variables: added(variables),
        buildConfig: isBuild ? added(buildConfig) : buildConfig,
      },
      because: `it needs ${cause.name}, so the trial uses a stand-in`,
    }
  }
  if (
    (cause?.kind === "missing-package" || cause?.kind === "missing-program") &&
    build?.includes(" --omit=dev")
  )
    return {
      found: { ...found, build: build.replace(" --omit=dev", "") },
      because: "it may need its development dependencies",
    }
  // The writes of a container cannot be watched, but its errors name them.
  const added = cause?.kind === "read-only" && isImage(found) ? folderToAdd(cause, true) : undefined
  if (added && !isWithin(added.folder, [...(found.data ?? []), ...(found.writable ?? [])]))
    return { found: withFolder(found, added.kind, added.folder), because: "it writes to a read-only folder" }
  if (
    !cause &&
    !isImage(found) &&
    buildEnv.NODE_VERSION === undefined &&
    unsupportedNode.test(buildLog + log)
  )
    return {
      found: { ...found, buildEnv: { ...buildEnv, NODE_VERSION: ownNode } },
      because: `it fails, and its packages ask for another Node, so the file chooses ${ownNode}`,
    }
  return undefined
}
