import { posix } from "node:path"
import type { Cause } from "../../../agent/diagnosis/diagnose.ts"
import { shellPath } from "../../../core/model/shell.ts"
import { isReservedVariable } from "../../../core/releases/job-variables.ts"
import { installsOf, isImage, type Plan, union, variablesToSet, withInstall } from "../plan.ts"
import { hostVariable } from "../shell-text.ts"
import { sourceOf } from "../source.ts"
import { variableNamed } from "../variables/catalog.ts"
import { connectionOf, namesFile } from "../variables/connections.ts"
import { furtherVariables, isDevelopmentFlag, isModeVariable, offValues } from "../variables/settings.ts"
import { isUsed, mainService, sqlService, withService } from "./connections.ts"
import type { RunReport } from "./run-report.ts"
import type { Context, Correction } from "./trial-state.ts"

/** A run that failed. */
type Failed = RunReport &
  Context & {
    readonly plan: Plan
    readonly cause: Cause | undefined
  }

type Rule = (failed: Failed) => Correction | undefined

/** The first change that may remove the cause of a failure. Each applies once, so that the trial ends. */
export const correctionOf = (failed: Failed): Correction | undefined =>
  [
    toolSetting,
    namedVariables,
    databaseContent,
    literalDatabase,
    missingFile,
    missingCode,
    refusedWrite,
    guessedVariables,
    otherRelease,
  ].reduce<Correction | undefined>((found, rule) => found ?? rule(failed), undefined)

const withBuildEnv = (plan: Plan, env: Plan["env"]): Plan => ({
  ...plan,
  buildEnv: { ...plan.buildEnv, ...env },
})

/** Refusals of package managers and bundlers that a setting lifts. */
const refusals: readonly (readonly [message: RegExp, because: string, name: string, value: string])[] = [
  [/ERESOLVE (could not|unable)/, "its packages disagree about peers", "NPM_CONFIG_LEGACY_PEER_DEPS", "true"],
  [/ERR_OSSL_EVP_UNSUPPORTED/, "its bundler needs an old hash", "NODE_OPTIONS", "--openssl-legacy-provider"],
  [/Treating warnings as errors because process\.env\.CI/, "its build rejects warnings in CI", "CI", "false"],
]
const staleLock =
  /npm (error|ERR!) (Clean install a project|`npm ci` can only)|lockfile needs to be updated|ERR_PNPM_OUTDATED_LOCKFILE|lockfile would have been modified/

const toolSetting: Rule = ({ plan, outcome, log }) => {
  if (outcome.kind !== "build-failed" || isImage(plan)) return undefined
  const [, because = "its lock file does not match package.json", name, value = ""] =
    refusals.find(([message, , key]) => message.test(log) && plan.buildEnv?.[key] === undefined) ?? []
  if (name !== undefined) return { plan: withBuildEnv(plan, { [name]: value }), because }
  if (!staleLock.test(log) || !installsOf(plan).some(({ isLocked }) => isLocked)) return undefined
  const notes = [...plan.notes, `${because}, so builds may install other versions; update and commit it`]
  return { plan: { ...withInstall(plan, { isLocked: false }), notes }, because }
}

function withVariable(plan: Plan, name: string, { catalog }: Failed): Plan {
  if (variablesToSet(plan).includes(name))
    return { ...plan, guessedVariables: plan.guessedVariables?.filter((other) => other !== name) }
  const variable = variableNamed(catalog, name)
  if (isModeVariable(name) && !connectionOf(variable)) {
    if (/PORT$|HOST$/.test(name)) {
      const exports = { ...plan.exports, [name]: name.endsWith("PORT") ? "$PORT" : hostVariable }
      return isImage(plan) ? plan : { ...plan, exports }
    }
    const setting = {
      [name]: plan.env[name] ?? (isDevelopmentFlag(name) ? (offValues(variable)[0] ?? "") : "production"),
    }
    return withBuildEnv({ ...plan, env: { ...plan.env, ...setting } }, plan.buildLoadsSettings ? setting : {})
  }
  const connection = connectionOf(variable)
  const service =
    connection?.service ?? mainService(plan)?.name ?? (namesFile(variable) ? undefined : "postgresql")
  if (!connection || service === undefined) return { ...plan, variables: union(plan.variables, [name]) }
  const use = plan.services?.find((one) => one.name === service) ?? { name: service, variables: [] }
  return withService(plan, { ...use, variables: [...use.variables, connection] })
}

/** A build that needs one variable often loads the application's whole configuration. */
function withVariables(failed: Failed, names: readonly string[], because: string): Correction | undefined {
  const added = names.reduce((plan, name) => withVariable(plan, name, failed), failed.plan)
  const required = variablesToSet(added).filter(
    (name) => names.includes(name) || variableNamed(failed.catalog, name).use !== "optional",
  )
  const plan =
    failed.outcome.kind === "build-failed"
      ? { ...added, buildConfig: union(added.buildConfig, required) }
      : added
  const state = (one: Plan): string =>
    JSON.stringify([variablesToSet(one), one.buildConfig ?? [], one.env, one.exports])
  return state(plan) === state(failed.plan) ? undefined : { plan, because }
}

const namedVariables: Rule = (failed) => {
  const { cause, catalog, log, outcome } = failed
  if (cause !== undefined && cause.kind !== "missing-variable") return undefined
  if (outcome.kind === "build-failed" && isImage(failed.plan)) return undefined
  // Validators list the names in many formats. Lines of source code and warnings also name optional ones.
  const lines = log
    .split("\n")
    .slice(-80)
    .filter((line) => !/process\.env|environ|getenv|\bwarn/i.test(line))
  const words = new Set(
    lines
      .flatMap((line) => line.match(/^\w+$|\b[A-Z][A-Z\d_]{3,}\b/g) ?? [])
      .map((word) => word.toUpperCase()),
  )
  const listed = catalog.filter(
    ({ name, use }) => words.has(name) && use !== "none" && (name.includes("_") || use === "required"),
  )
  const names = union(
    cause && !isReservedVariable(cause.name) ? [cause.name] : [],
    outcome.kind === "not-listening" ? [] : listed.map(({ name }) => name),
  )
  return names.length === 0
    ? undefined
    : withVariables(failed, names, `it needs ${names.join(", ")}, so the trial uses stand-ins`)
}

const failedInstall =
  /^npm (error|ERR!) code E(?!LIFE)|ERR_PNPM_(?!RECURSIVE)|gyp ERR!|YN0000: . Failed|^error An unexpected|^ERROR: (No matching|Could not)/m

/** An error such as "clientID is required" names no variable. */
const guessedVariables: Rule = (failed) => {
  const { plan, cause, catalog, outcome, hasServed } = failed
  if (hasServed) return undefined
  if (cause !== undefined && cause.kind !== "missing-variable") return undefined
  if (
    outcome.kind === "build-failed" &&
    (isImage(plan) ||
      failedInstall.test(failed.log) ||
      /error TS\d|SyntaxError|Module not found|not found$/.test(outcome.because))
  )
    return undefined
  const ofKnown =
    outcome.kind === "build-failed"
      ? withVariables(failed, [], "its build may need the configuration")
      : undefined
  const names = furtherVariables(catalog, variablesToSet(plan))
  const added = ofKnown ? undefined : withVariables(failed, names, "it may need more variables")
  const guessed = union(plan.guessedVariables, names)
  return ofKnown ?? (added && { ...added, plan: { ...added.plan, guessedVariables: guessed } })
}

const databaseContent: Rule = ({ plan, cause, outcome }) => {
  const use = sqlService(plan)
  if (outcome.kind === "build-failed") return undefined
  if (cause?.kind === "missing-table") return withOtherRelease(plan)
  if (!use || use.declaredAs) return undefined
  if (cause?.kind === "missing-database" && !use.databases?.includes(cause.name))
    return {
      plan: withService(plan, { ...use, databases: union([cause.name], use.databases) }),
      because: `it uses the database ${cause.name}`,
    }
  if (cause?.kind === "missing-user" && !use.users?.includes(cause.name))
    return {
      plan: withService(plan, { ...use, users: union(use.users, [cause.name]) }),
      because: `it connects as ${cause.name}`,
    }
  return undefined
}

const databaseSetting =
  /(?:DB_NAME|DB_DATABASE|\bdbname|\$database|\$db_name)["']?\s{0,9}(?:=>|[,=:])\s{0,9}["'](\w{1,60})["']/i

/** WordPress and others hide the server's error, so the name of a missing database has to come from their settings. */
const literalDatabase: Rule = ({ plan, cause, connections, project }) => {
  const use = sqlService(plan)
  const isUnknown = use && isUsed(use, connections) && !use.databases?.length && !use.declaredAs
  if (cause?.kind !== "database-unreachable" || !isUnknown) return undefined
  const settings = project.files
    .filter((file) => /config|settings|db|database|connect/i.test(file) && !/sample|example/.test(file))
    .toSorted((a, b) => a.length - b.length)
  const name = databaseSetting.exec(sourceOf(project, settings))?.[1]
  return name === undefined
    ? undefined
    : { plan: withService(plan, { ...use, databases: [name] }), because: `it may use the database ${name}` }
}

const otherRelease: Rule = ({ plan, outcome }) =>
  outcome.kind === "release-failed" ? withOtherRelease(plan) : undefined

/** Some loaders insist on a `.env` file, although the variables are set. */
const missingFile: Rule = ({ plan, cause, outcome }) => {
  if (cause?.kind !== "missing-file" || !/(^|\/)[\w.-]*\.env[\w.]*$/.test(cause.path) || isImage(plan))
    return undefined
  const file = posix.join(plan.folder ?? ".", posix.basename(cause.path))
  const run = `touch ${shellPath(file)}`
  const { build = [], afterBuild = [] } = plan
  if ([...build, ...afterBuild].some((step) => "run" in step && step.run === run)) return undefined
  const steps =
    outcome.kind === "build-failed"
      ? { build: [{ run }, ...build] }
      : { afterBuild: [...afterBuild, { run }] }
  return { plan: { ...plan, ...steps }, because: `it needs the file ${file}, which may be empty` }
}

/** A development dependency, or a module that the release contains, but not where Python looks for it. */
const missingCode: Rule = ({ plan, cause, files }) => {
  if (cause?.kind !== "missing-package" && cause?.kind !== "missing-program") return undefined
  if (installsOf(plan).some(({ omitsDev }) => omitsDev))
    return {
      plan: withInstall(plan, { omitsDev: false }),
      because: "it may need its development dependencies",
    }
  const name = posix.basename(cause.name)
  const { PYTHONPATH } = plan.env
  const module = new RegExp(
    `^((?:[\\w-]+/){0,3})${RegExp.escape(name.split(".")[0] ?? "")}(\\.py$|/[^/]+\\.py$)`,
  )
  const parent = files.committed.map((file) => module.exec(file)?.[1]).find((folder) => folder !== undefined)
  const path = parent === undefined ? undefined : posix.relative(plan.folder ?? ".", parent) || "."
  if (PYTHONPATH === undefined || path === undefined || PYTHONPATH.split(":").includes(path)) return undefined
  return {
    plan: { ...plan, env: { ...plan.env, PYTHONPATH: `${PYTHONPATH}:${path}` } },
    because: `it imports ${name} from ${path}`,
  }
}

/** An image that ran with a private layer may only have tested whether it can write. */
const refusedWrite: Rule = ({ plan, cause, hasServed }) =>
  cause?.kind === "read-only" && hasServed && isImage(plan) && !plan.writable?.includes("/")
    ? { plan: { ...plan, writable: union(plan.writable, ["/"]) }, because: "it needs a private layer" }
    : undefined

/** The next migration to try, for a project that has several. */
export function withOtherRelease(plan: Plan): Correction | undefined {
  const [release, ...otherReleases] = plan.otherReleases ?? []
  return release === undefined
    ? undefined
    : { plan: { ...plan, release, otherReleases }, because: `it may need another migration: ${release}` }
}
