import { services } from "../../../services/engines.ts"
import type { ServiceUse } from "../guess.ts"
import { type Guess, isStatic, union, variablesToSet } from "../guess.ts"
import type { Project } from "../project.ts"
import { sourceOf } from "../source.ts"
import { type Catalog, catalogOf, variableNamed } from "./catalog.ts"
import { namesFile, servicesOf } from "./connections.ts"
import { expectedVariables, isDevelopmentFlag, isModeVariable, isOnByDefault, offValues } from "./settings.ts"

/** The files of the application in `folder`: its own, those of the packages it uses, and the root's examples. */
export function scopeOf(project: Project, { folder, packages = [] }: Guess): Project {
  if (folder === undefined) return project
  const isShared = (file: string): boolean => !file.includes("/") && /env|compose|^package\.json$/.test(file)
  const isOwn = (file: string): boolean => [folder, ...packages].some((own) => file.startsWith(`${own}/`))
  return { ...project, files: [...project.files.filter(isOwn), ...project.files.filter(isShared)] }
}

/** Adds the services and the variables that the project's files name, and selects production mode. */
export function withConfiguration(project: Project, found: Guess): Guess {
  const scope = scopeOf(project, found)
  const catalog = catalogOf(scope)
  const expected = expectedVariables(catalog)
  const inlined = expected.filter((name) => found.buildConfig?.includes(name))
  const { buildConfig = [] } = found
  if (isStatic(found)) return { ...found, variables: inlined }
  const source = sourceOf(scope, scope.files)
  const mode = productionMode(catalog, source, found.env.NODE_ENV !== undefined)
  const uses = servicesOf(scope, catalog)
  // Without a server, a variable such as DATABASE_URL names a file.
  const files = catalog.filter(
    (one) => uses.length === 0 && one.use === "required" && !one.isCommitted && namesFile(one),
  )

  // Django's build loads its settings.
  const loadsSettings = found.build?.includes("collectstatic")
  const configured: Guess = {
    ...found,
    env: { ...mode, ...engineVariables(catalog, uses, found), ...found.env },
    buildEnv: loadsSettings ? { ...mode, ...found.buildEnv } : found.buildEnv,
    buildConfig,
    variables: union(
      found.variables,
      expected,
      files.map(({ name }) => name),
    ),
    services: uses,
  }
  const required = variablesToSet(configured).filter(
    (name) => variableNamed(catalog, name).use === "required",
  )
  const stored = required.filter((name) =>
    variableNamed(catalog, name).reads.some(({ isOfBuild }) => isOfBuild),
  )
  return { ...configured, buildConfig: union(buildConfig, loadsSettings ? required : stored) }
}

/** Variables such as DB_DIALECT, for which the project has neither a default nor an example. */
function engineVariables(catalog: Catalog, uses: readonly ServiceUse[], { env }: Guess): Guess["env"] {
  const sql = uses.find(({ name }) => services[name].sql)?.name
  const engine = env.PYTHONPATH ? `django.db.backends.${sql}` : sql && services[sql].schemes[0]
  const open = catalog.filter(
    ({ name, use, example }) =>
      /^(DB|DATABASE|SQL)_(DIALECT|TYPE|CLIENT|ENGINE|DRIVER)$/.test(name) && use === "required" && !example,
  )
  return sql && engine ? Object.fromEntries(open.map(({ name }) => [name, engine])) : {}
}

/** The values that turn off a development mode which the project has by default, or in its example. */
function productionMode(catalog: Catalog, source: string, isNode: boolean): Guess["env"] {
  const entries = catalog.flatMap((variable) => {
    const { name, example = "", use } = variable
    if (!isModeVariable(name) || use === "none" || /PORT$|HOST$/.test(name)) return []
    // In Node, any value may count as on, and an unset flag is no error.
    if (isDevelopmentFlag(name))
      return isOnByDefault(variable) || (!isNode && use === "required" && name.endsWith("DEBUG"))
        ? [[name, offValues(variable)[0]]]
        : []
    const named = example.replace(/Dev(elopment)?/, "Production")
    const value = [named === example ? [] : named, "production", "prod", "PRODUCTION", "PROD", "release"]
      .flat()
      .find((one) =>
        new RegExp(
          `["'.]${RegExp.escape(one)}["']|class ${RegExp.escape(one.split(".").at(-1) ?? "")}\\b`,
        ).test(source),
      )
    return value !== undefined && example !== value ? [[name, value]] : []
  })
  return Object.fromEntries(entries)
}
