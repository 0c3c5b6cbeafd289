import { type Cause, diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { type Guess, isImage } from "../guess.ts"
import { afterFailure } from "./after-failure.ts"
import { conclude } from "./conclusion.ts"
import {
  isUsed,
  sqlService,
  withCalledService,
  withObservedServices,
  withoutUnusedServer,
  withUsableService,
} from "./connections.ts"
import { otherPlacements, placeWrites } from "./place-writes.ts"
import { failureOf, problemOf } from "./problems.ts"
import { unfitForProduction } from "./production-mode.ts"
import { isBroken, type RunReport, type Site } from "./run-report.ts"
import { withTables } from "./tables.ts"
import { type Context, retry, type Step, type TrialState } from "./trial-state.ts"

/** Decides from one run whether the file works, how to correct it, or what the user must do. */
export function nextStep(trial: TrialState, observation: RunReport, context: Context): Step {
  const { outcome, writes } = observation
  const { found } = trial
  const called =
    withCalledService(found, observation, context) ??
    withoutUnusedServer(found, observation) ??
    withUsableService(found, observation)
  if (called) return retry({ ...trial, found: called.found }, called.because)
  const ofReleaseCommand = writes.filter(({ by }) => by === "release-command")
  const migrated = placeWrites(found, ofReleaseCommand, context.files)
  if (`${[migrated.data ?? [], migrated.afterBuild]}` !== `${[found.data ?? [], found.afterBuild]}`)
    return retry({ ...trial, found: migrated }, "the release command writes files that must persist")
  const problem = problemOf(outcome, isImage(found))
  if (problem !== undefined) return afterFailure(trial, observation, problem, context)
  const site = outcome.kind === "running" ? outcome.site : undefined
  return (
    unfitForProduction(trial, site, observation, context) ?? afterServing(trial, site, observation, context)
  )
}

/** A page may also fail for want of the network or a sign-in, which says nothing about the file. */
const setupCauses: readonly (Cause["kind"] | undefined)[] = [
  "missing-table",
  "missing-database",
  "missing-user",
  "database-unreachable",
  "missing-package",
]

function afterServing(
  trial: TrialState,
  site: Site | undefined,
  observation: RunReport,
  context: Context,
): Step {
  const { found } = trial
  const { writes, log, pagesLog = "", tableCount } = observation
  const broken = site?.otherPages.find(isBroken)
  if (broken && setupCauses.includes(diagnose(pagesLog)?.cause?.kind))
    return afterFailure(trial, { ...observation, log: pagesLog }, failureOf(broken), context)
  const filled =
    tableCount === undefined || site?.isInstaller ? undefined : withTables(found, context.project, tableCount)
  if (filled) return retry({ ...trial, found: filled.found }, filled.because)
  const checked =
    site?.health && !isImage(found)
      ? { ...found, health: site.health.path, healthHost: site.health.host ?? found.healthHost }
      : found
  const placed = placeWrites(checked, writes, context.files)
  const problem = missingPart(found, site, observation)
  if (problem !== undefined)
    return {
      kind: "stopped",
      found: withObservedServices(placed, observation),
      problem,
      log,
      isPlausible: true,
    }
  if (trial.isConfined)
    return conclude(trial, withObservedServices(placed, observation), site, observation, context)
  const pending = otherPlacements(checked, writes, context.files)
  return retry({ found: placed, isConfined: true, tried: [], pending }, "it runs")
}

function missingPart(
  found: Guess,
  site: Site | undefined,
  { tableCount, connections, writes }: RunReport,
): string | undefined {
  if (site && !site.health)
    return site.pages[0]?.status === 400
      ? "it runs, but responds to every request with HTTP 400, probably because of the host name. Set run.health.host to a name that it accepts"
      : "it runs, but no page passes a health check. Add a route such as /healthz that returns 200 without a sign-in, and set run.health.path to it"
  // An installer that has no database yet will ask for one, and store its address among the code.
  if (
    site?.isInstaller &&
    connections.length === 0 &&
    !writes.some(({ isDatabase }) => isDatabase) &&
    String(found.start).startsWith("php ")
  )
    return "its first page is an installer, which cannot write its settings into a read-only release. If they have a folder of their own, add it to run.data. Otherwise complete it on your own machine, and commit the settings file with variables in place of secrets and addresses"
  const database = sqlService(found)
  return tableCount === 0 && database && isUsed(database, connections) && !site?.isInstaller
    ? "it runs, but nothing has created its tables. Set release in immunity.yaml to the command that does, such as the project's migrations"
    : undefined
}
