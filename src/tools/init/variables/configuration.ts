import { imageOf, isStatic, type Plan, union, variablesToSet } from "../plan.ts"
import type { Project } from "../project.ts"
import { sourceOf } from "../source.ts"
import { attributed } from "../sources.ts"
import { publicVariable } from "../static-project.ts"
import { type Catalog, catalogOf, variableNamed } from "./catalog.ts"
import { namesFile, servicesOf } from "./connections.ts"
import {
  expectedVariables,
  isDevelopmentFlag,
  isModeVariable,
  isOnByDefault,
  kindOf,
  offValues,
} from "./settings.ts"

/** The files of the application in `folder`: its own, those of the packages it uses, and the root's examples. */
export function scopeOf(project: Project, plan: Plan): Project {
  const { folder = imageOf(plan)?.context ?? ".", packages = [] } = plan
  if (folder === ".") return project
  const isShared = (file: string): boolean => !file.includes("/") && /env|compose|^package\.json$/.test(file)
  const isOwn = (file: string): boolean => [folder, ...packages].some((own) => file.startsWith(`${own}/`))
  return { ...project, files: [...project.files.filter(isOwn), ...project.files.filter(isShared)] }
}

/** Adds the services and the variables that the project's code names, and selects production mode. `database`: the user's choice. */
export function withConfiguration(project: Project, plan: Plan, database?: string): Plan {
  const scope = scopeOf(project, plan)
  const all = catalogOf(scope, plan)
  const catalog = all.filter((one) => !(one.name in plan.env) && (!one.isPreset || kindOf(one) === "secret"))
  // A front end's variables are part of the image.
  const expected = expectedVariables(catalog).filter((name) => !(imageOf(plan) && publicVariable.test(name)))
  const inlined = expected.filter((name) => plan.buildConfig?.includes(name))
  if (isStatic(plan)) return { ...plan, variables: inlined }
  const source = sourceOf(scope, scope.files)
  const mode = productionMode(catalog, source, plan.env.NODE_ENV !== undefined)
  const uses = plan.services ?? servicesOf(scope, all, database)
  // Without a server, a variable such as DATABASE_URL names a file.
  const files = catalog.filter(
    (one) => uses.length === 0 && one.use === "required" && !one.isCommitted && namesFile(one),
  )
  const loadsSettings = plan.buildLoadsSettings
  const configured: Plan = {
    ...plan,
    env: { ...mode, ...plan.env },
    buildEnv: loadsSettings ? { ...mode, ...plan.buildEnv } : plan.buildEnv,
    variables: union(
      plan.variables,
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
  const ofBuild = union(plan.buildConfig, loadsSettings ? required : stored)
  return attributed(plan, { ...configured, buildConfig: ofBuild }, "the code")
}

/** The values that turn off a development mode which the project has by default, or in its example. */
function productionMode(catalog: Catalog, source: string, isNode: boolean): Plan["env"] {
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
