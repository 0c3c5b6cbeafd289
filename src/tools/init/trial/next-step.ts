import { type Cause, diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { copiedData } from "../copied-data.ts"
import { withoutBuiltFolders } from "../folders.ts"
import { isImage, type Plan } from "../plan.ts"
import { afterFailure } from "./after-failure.ts"
import { conclude } from "./conclusion.ts"
import {
  isUsed,
  mainService,
  sqlService,
  withCalledService,
  withObservedServices,
  withoutUnusedServer,
  withUsableService,
} from "./connections.ts"
import { withOtherRelease } from "./corrections.ts"
import { type FrontPage, frontPageProblem } from "./front-page.ts"
import { hasMigrations } from "./migration-at-start.ts"
import { placeWrites } from "./place-writes.ts"
import { failureOf, problemOf } from "./problems.ts"
import { unfitForProduction } from "./production-mode.ts"
import { isBroken, type RunReport, type Site } from "./run-report.ts"
import { type Context, retry, type Step, stopped } from "./trial-state.ts"

/** Decides from one run whether the file works, how to correct it, or what the user must do. */
export function nextStep(plan: Plan, observation: RunReport, context: Context): Step {
  const { outcome, writes } = observation
  const called =
    withCalledService(plan, observation, context) ??
    withoutUnusedServer(plan, observation) ??
    withUsableService(plan, observation)
  if (called) return retry(called)
  const ofReleaseCommand = writes.filter(({ by }) => by === "release-command")
  const migrated = placeWrites(plan, ofReleaseCommand, context.files)
  const keptBy = ({ data = [], dataFiles = [], afterBuild = [] }: Plan): string =>
    JSON.stringify([data, dataFiles, afterBuild])
  if (keptBy(migrated) !== keptBy(plan))
    return retry({ plan: migrated, because: "the release command writes files that must persist" })
  const problem = problemOf(outcome, isImage(plan))
  if (problem !== undefined) return afterFailure(plan, observation, problem, context)
  const site = outcome.kind === "running" ? outcome.site : undefined
  return (
    unfitForProduction(plan, site, observation, context) ?? afterServing(plan, site, observation, context)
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

function afterServing(plan: Plan, site: Site | undefined, observation: RunReport, context: Context): Step {
  const { writes, log, pagesLog = "", tableCount } = observation
  const broken = site?.otherPages.find(isBroken)
  if (broken && setupCauses.includes(diagnose(pagesLog)?.cause?.kind))
    return afterFailure(plan, { ...observation, log: pagesLog }, failureOf(broken), context)
  // Without tables, Django and others still serve some pages.
  const lacksTables =
    tableCount === 0 || (isImage(plan) && plan.release === undefined && !hasDatabase(plan, observation))
  const filled = lacksTables && !site?.isInstaller && withOtherRelease(plan)
  if (filled) return retry(filled)
  if (site?.imageProblem && site.health && site.health.path !== plan.health) {
    const because = `its own health check fails (${site.imageProblem})`
    const notes = [...plan.notes, `${because}, so ${site.health.path} is checked instead`]
    return retry({
      plan: { ...plan, health: site.health.path, healthHost: site.health.host, notes },
      because,
    })
  }
  if (site?.imageProblem) return stopped(plan, `its health check fails: ${site.imageProblem}`, log)
  const checked =
    site?.health && !isImage(plan)
      ? { ...plan, health: site.health.path, healthHost: site.health.host ?? plan.healthHost }
      : plan
  const placed = placeWrites(withoutBuiltFolders(checked, context.files.built), writes, context.files)
  const lack = missingPart(plan, site, observation, context)
  const problem = lack ?? (site && withRemedy(site.front))
  if (problem !== undefined)
    return stopped(
      withObservedServices(placed, observation),
      problem,
      (lack ? "" : observation.frontLog) || log,
    )
  return context.isConfined
    ? conclude(withObservedServices(placed, observation), site, observation, context)
    : { kind: "retry", plan: placed, because: "it runs", isConfined: true }
}

function withRemedy(front: FrontPage): string | undefined {
  const problem = frontPageProblem(front)
  if (front.assets.some((asset) => asset.problem))
    return `${problem}. Make the build create such files and the application serve them, in Django with WhiteNoise`
  return front.status === 400
    ? `${problem}. Add that host to those that the application allows, or give production a domain that it does allow`
    : problem
}

const hasDatabase = (plan: Plan, { hasSqlite, writes }: RunReport): boolean =>
  Boolean(hasSqlite || mainService(plan)) || writes.some(({ isDatabase }) => isDatabase)

function missingPart(
  plan: Plan,
  site: Site | undefined,
  { tableCount, connections, writes, hasSqlite }: RunReport,
  { project }: Context,
): string | undefined {
  if (site && !site.health)
    return site.firstPage.status === 400
      ? "it runs, but responds to every request with HTTP 400, probably because of the host name. Set run.health.host to a name that it accepts"
      : "it runs, but no page passes a health check. Add a route such as /healthz that returns 200 without a sign-in, and set run.health.path to it"
  // An installer that has no database yet will ask for one, and store its address among the code.
  if (
    site?.isInstaller &&
    connections.length === 0 &&
    !writes.some(({ isDatabase }) => isDatabase) &&
    String(plan.start).startsWith("php ")
  )
    return "its first page is an installer, which cannot write its settings into a read-only release. If they have a folder of their own, add it to run.data. Otherwise complete it on your own machine, and commit the settings file with variables in place of secrets and addresses"
  const database = sqlService(plan)
  if (tableCount !== 0 || !database || site?.isInstaller) return undefined
  // An API may connect only for requests that the trial does not send.
  const skipsMigrations = plan.release === undefined && !hasSqlite && hasMigrations(project)
  const release = "what" in copiedData(plan) ? "{ run: COMMAND, copy: { bridge: true } }" : "COMMAND"
  return isUsed(database, connections) || skipsMigrations
    ? `it runs, but nothing has created its tables. Add the command that does, such as the project's migrations, to immunity.yaml as "release: ${release}"`
    : undefined
}
