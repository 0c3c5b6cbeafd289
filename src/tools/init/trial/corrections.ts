import { posix } from "node:path"
import type { Cause } from "../../../agent/diagnosis/diagnose.ts"
import { folderToAdd } from "../../../agent/diagnosis/remedy.ts"
import { shellPath } from "../../../core/model/shell.ts"
import { isReservedVariable } from "../../../core/releases/job-variables.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { buildHost } from "../../../preflight/throwaway/stand-ins.ts"
import { withFolder } from "../folders.ts"
import { type Guess, isImage, union, variablesToSet } from "../guess.ts"
import { readPackage } from "../package-json.ts"
import { sourceOf } from "../source.ts"
import { variableNamed } from "../variables/catalog.ts"
import { connectionOf, namesFile } from "../variables/connections.ts"
import {
  furtherVariables,
  isDevelopmentFlag,
  isExample,
  isModeVariable,
  offValues,
  overriddenDefaults,
} from "../variables/settings.ts"
import { isUsed, mainService, sqlService, withoutService, withService } from "./connections.ts"
import type { RunReport } from "./run-report.ts"
import { withOtherRelease, withSchemaFile } from "./tables.ts"
import type { Context, Correction } from "./trial-state.ts"

/** A run that failed. */
type Failed = RunReport &
  Context & {
    readonly found: Guess
    readonly cause: Cause | undefined
    /** It has already served with these variables. */
    readonly hasServed: boolean
  }

type Rule = (failed: Failed) => Correction | undefined

/** The first change that may remove the cause of a failure. Each applies once, so that the trial ends. */
export const correctionOf = (failed: Failed): Correction | undefined =>
  [
    toolSetting,
    namedVariables,
    storedAddress,
    databaseContent,
    literalDatabase,
    missingFile,
    missingCode,
    readOnlyImage,
    defaultDatabase,
    guessedVariables,
    otherNode,
    otherRelease,
  ].reduce<Correction | undefined>((found, rule) => found ?? rule(failed), undefined)

const withBuildEnv = (found: Guess, env: Guess["env"]): Guess => ({
  ...found,
  buildEnv: { ...found.buildEnv, ...env },
})
const withBuildText = (found: Guess, from: RegExp, to: string): Guess => ({
  ...found,
  build: found.build?.replaceAll(from, to),
})

/** Refusals of package managers and bundlers that a setting lifts. */
const refusals: readonly (readonly [message: RegExp, because: string, change: (found: Guess) => Guess])[] = [
  [
    /ERESOLVE (could not|unable)/,
    "its packages disagree about their peers",
    (found) => withBuildEnv(found, { NPM_CONFIG_LEGACY_PEER_DEPS: "true" }),
  ],
  [
    /npm (error|ERR!) (Clean install a project|`npm ci` can only)|lockfile needs to be updated|ERR_PNPM_OUTDATED_LOCKFILE|lockfile would have been modified/,
    "its lock file is out of date",
    (found) => ({
      ...withBuildText(
        withBuildText(
          withBuildText(found, /\bnpm ci\b/g, "npm install"),
          /(?<=pnpm install --)(?=frozen)|(?<=install --)(?=immutable)/g,
          "no-",
        ),
        /(?<=yarn install) --frozen-lockfile/g,
        "",
      ),
      notes: union(found.notes, [
        "the lock file does not match package.json, so builds may install other versions; install the packages and commit the lock file",
      ]),
    }),
  ],
  [
    /ERR_OSSL_EVP_UNSUPPORTED|digital envelope routines::unsupported/,
    "its bundler needs an old hash function",
    (found) => withBuildEnv(found, { NODE_OPTIONS: "--openssl-legacy-provider" }),
  ],
  [
    /Treating warnings as errors because process\.env\.CI/,
    "its build rejects warnings in CI",
    (found) => withBuildEnv(found, { CI: "false" }),
  ],
]

const toolSetting: Rule = ({ found, outcome, log }) =>
  refusals
    .filter(([message]) => outcome.kind === "build-failed" && !isImage(found) && message.test(log))
    .map(([, because, change]) => ({ found: change(found), because }))
    .find((changed) => JSON.stringify(changed.found) !== JSON.stringify(found))

function withVariable(found: Guess, name: string, { catalog }: Failed): Guess {
  if (variablesToSet(found).includes(name))
    return { ...found, guessedVariables: found.guessedVariables?.filter((other) => other !== name) }
  const variable = variableNamed(catalog, name)
  if (isModeVariable(name) && !connectionOf(variable)) {
    const value =
      found.env[name] ??
      (isDevelopmentFlag(name)
        ? (offValues(variable)[0] ?? "")
        : name.endsWith("HOST")
          ? "127.0.0.1"
          : "production")
    return name.endsWith("PORT")
      ? { ...found, exports: { ...found.exports, [name]: "$PORT" } }
      : withBuildEnv(
          { ...found, env: { ...found.env, [name]: value } },
          found.build?.includes("collectstatic") ? { [name]: value } : {},
        )
  }
  const connection = connectionOf(variable)
  const service =
    connection?.service ?? mainService(found)?.name ?? (namesFile(variable) ? undefined : "postgresql")
  if (!connection || service === undefined) return { ...found, variables: union(found.variables, [name]) }
  const use = found.services?.find((one) => one.name === service) ?? { name: service, variables: [] }
  return withService(found, { ...use, variables: [...use.variables, connection] })
}

/** A build that needs one variable often loads the application's whole configuration. */
function withVariables(failed: Failed, names: readonly string[], because: string): Correction | undefined {
  const added = names.reduce((found, name) => withVariable(found, name, failed), failed.found)
  const required = variablesToSet(added).filter(
    (name) => names.includes(name) || variableNamed(failed.catalog, name).use !== "optional",
  )
  const found =
    failed.outcome.kind === "build-failed"
      ? { ...added, buildConfig: union(added.buildConfig, required) }
      : added
  const state = (one: Guess): string =>
    JSON.stringify([variablesToSet(one), one.buildConfig ?? [], one.env, one.exports])
  return state(found) === state(failed.found) ? undefined : { found, because }
}

const namedVariables: Rule = (failed) => {
  const { cause, catalog, log, outcome } = failed
  if (cause !== undefined && cause.kind !== "missing-variable") return undefined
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
  // A project's own function reports one variable at a time, and each run takes a while.
  const prefix =
    cause && variableNamed(catalog, cause.name).use !== "required" ? cause.name.replace(/_.*/, "_") : " "
  const related = catalog.filter((one) => one.name.startsWith(prefix) && !one.isCommitted && isExample(one))
  const names = union(
    cause && !isReservedVariable(cause.name) ? [cause.name] : [],
    related.map(({ name }) => name),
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
  const { found, cause, catalog, outcome, hasServed } = failed
  if (hasServed) return undefined
  if (cause !== undefined && cause.kind !== "missing-variable") return undefined
  if (
    outcome.kind === "build-failed" &&
    (isImage(found) ||
      failedInstall.test(failed.log) ||
      /error TS\d|SyntaxError|Module not found|not found$/.test(outcome.because))
  )
    return undefined
  const ofKnown =
    outcome.kind === "build-failed"
      ? withVariables(failed, [], "its build may need the configuration")
      : undefined
  const further = furtherVariables(catalog, variablesToSet(found))
  // The project's example is known to work, whereas the defaults of its code may not.
  const names = further.length > 0 ? further : overriddenDefaults(catalog, variablesToSet(found))
  const correction =
    ofKnown ?? withVariables(failed, names, "it may need more of the variables that it reads")
  return (
    correction && {
      ...correction,
      found: {
        ...correction.found,
        guessedVariables: ofKnown ? found.guessedVariables : union(found.guessedVariables, names),
      },
    }
  )
}

const storedAddress: Rule = ({ found, log, outcome }) => {
  const use = found.services?.find(
    ({ variables, fixedIn }) => !fixedIn && variables.some(({ name }) => found.buildConfig?.includes(name)),
  )
  return use && outcome.kind !== "build-failed" && log.includes(buildHost)
    ? {
        found: withService(found, { ...use, fixedIn: "build" }),
        because: "its build stores the database's address",
      }
    : undefined
}

const databaseContent: Rule = ({ found, cause, project, outcome }) => {
  const use = sqlService(found)
  if (!use || outcome.kind === "build-failed") return undefined
  if (cause?.kind === "missing-database" && !use.databases?.includes(cause.name))
    return {
      found: withService(found, { ...use, databases: union([cause.name], use.databases) }),
      because: `it uses the database ${cause.name}`,
    }
  if (cause?.kind === "missing-user" && !use.users?.includes(cause.name))
    return {
      found: withService(found, { ...use, users: union(use.users, [cause.name]) }),
      because: `it connects as ${cause.name}`,
    }
  return cause?.kind === "missing-table"
    ? (withOtherRelease(found) ?? withSchemaFile(found, project))
    : undefined
}

const databaseSetting =
  /(?:DB_NAME|DB_DATABASE|\bdbname|\$database|\$db_name)["']?\s{0,9}(?:=>|[,=:])\s{0,9}["'](\w{1,60})["']/i

/** WordPress and others hide the server's error, so the name of a missing database has to come from their settings. */
const literalDatabase: Rule = ({ found, cause, connections, project }) => {
  const use = sqlService(found)
  if (cause?.kind !== "database-unreachable" || !use || !isUsed(use, connections) || use.databases?.length)
    return undefined
  const settings = project.files.filter(
    (file) => /config|settings|db|database|connect/i.test(file) && !/sample|example/.test(file),
  )
  const name = databaseSetting.exec(
    sourceOf(
      project,
      settings.toSorted((a, b) => a.length - b.length),
    ),
  )?.[1]
  return name === undefined
    ? undefined
    : { found: withService(found, { ...use, databases: [name] }), because: `it may use the database ${name}` }
}

const otherRelease: Rule = ({ found, outcome }) =>
  outcome.kind === "release-failed" ? withOtherRelease(found) : undefined

/** An application that offers a choice of databases may not accept the stand-in, but work with its default. */
const defaultDatabase: Rule = ({ found, connections, catalog, cause, outcome }) => {
  const main = mainService(found)
  const isOptional = main?.variables.every(({ name }) => variableNamed(catalog, name).use === "optional")
  const hasFile = catalog.some((one) => namesFile(one) || /sqlite/.test(one.example ?? ""))
  return main &&
    isOptional &&
    hasFile &&
    !cause &&
    outcome.kind !== "build-failed" &&
    !isUsed(main, connections)
    ? { found: withoutService(found, main), because: "it may work with its default database" }
    : undefined
}

/** Some loaders insist on a `.env` file, although the variables are set. */
const missingFile: Rule = ({ found, cause, outcome }) => {
  if (cause?.kind !== "missing-file" || !/(^|\/)[\w.-]*\.env[\w.]*$/.test(cause.path) || isImage(found))
    return undefined
  const file = posix.join(found.folder ?? ".", posix.basename(cause.path))
  const step = `touch ${shellPath(file)}`
  if ([found.build, ...(found.afterBuild ?? [])].some((command) => command?.includes(step))) return undefined
  const because = `it needs the file ${file}, which may be empty`
  return outcome.kind === "build-failed"
    ? { found: { ...found, build: `${step} && { ${found.build}; }` }, because }
    : { found: { ...found, afterBuild: [...(found.afterBuild ?? []), step] }, because }
}

/** A program or a module that the release contains, but not where the application looks for it. */
const missingCode: Rule = ({ found, cause, files }) => {
  if (cause?.kind !== "missing-package" && cause?.kind !== "missing-program") return undefined
  if (found.build?.includes(" --omit=dev"))
    return {
      found: withBuildText(found, / --omit=dev/g, ""),
      because: "it may need its development dependencies",
    }
  const name = posix.basename(cause.name)
  const program = files.built.find((file) =>
    new RegExp(`^([\\w-]+/){0,2}(node_modules/\\.bin|\\.packages/bin)/${RegExp.escape(name)}$`).test(file),
  )
  if (cause.kind === "missing-program" && program && found.exports?.PATH === undefined)
    return {
      found: { ...found, exports: { ...found.exports, PATH: `"$PWD/${posix.dirname(program)}:$PATH"` } },
      because: `it calls ${name}`,
    }
  const { PYTHONPATH } = found.env
  const module = new RegExp(
    `^((?:[\\w-]+/){0,3})${RegExp.escape(name.split(".")[0] ?? "")}(\\.py$|/[^/]+\\.py$)`,
  )
  const parent = files.committed.map((file) => module.exec(file)?.[1]).find((folder) => folder !== undefined)
  const path = parent === undefined ? undefined : posix.relative(found.folder ?? ".", parent) || "."
  if (PYTHONPATH === undefined || path === undefined || PYTHONPATH.split(":").includes(path)) return undefined
  return {
    found: { ...found, env: { ...found.env, PYTHONPATH: `${PYTHONPATH}:${path}` } },
    because: `it imports ${name} from ${path}`,
  }
}

/** The writes of a container cannot be watched, but its errors name them. */
const readOnlyImage: Rule = ({ found, cause }) => {
  const added = cause?.kind === "read-only" && isImage(found) ? folderToAdd(cause, true) : undefined
  return added && !isWithin(added.folder, [...(found.data ?? []), ...(found.writable ?? [])])
    ? { found: withFolder(found, added.kind, added.folder), because: "it writes to a read-only folder" }
    : undefined
}

const oldestNode = 18
const unsupportedNode =
  /EBADENGINE|Unsupported (engine|version of Node)|engine "node" is incompatible|requires (at least )?Node(\.js)? (version )?[v>]/

/** An open range such as `>=22` admits versions that did not exist when the project was written. */
const otherNode: Rule = ({ found, cause, buildLog, log, ownNode, builtNode = "", project, hasServed }) => {
  if (cause || hasServed || isImage(found) || found.buildEnv?.NODE_VERSION !== undefined) return undefined
  const range = readPackage(project, posix.join(found.folder ?? ".", "package.json"))?.engines?.node ?? ""
  const lowest = Number(/^>=? ?v?(\d+)[\d.x]*$/.exec(range)?.[1])
  const isNewer =
    lowest >= oldestNode && lowest < Number.parseInt(builtNode, 10) && /\b(Type|Syntax)Error: /.test(log)
  const version = isNewer ? String(lowest) : unsupportedNode.test(buildLog + log) ? ownNode : undefined
  return version === undefined
    ? undefined
    : {
        found: withBuildEnv(found, { NODE_VERSION: version }),
        because: `it may need another Node, so the file chooses ${version}`,
      }
}
