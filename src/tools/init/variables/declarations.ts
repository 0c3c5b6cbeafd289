import { placeholder, serviceEngines } from "../../../core/model/services.ts"
import type { EngineName } from "../../../data/engines/index.ts"
import { buildHost, type ConnectionPart, connectionStandIn } from "../../../preflight/throwaway/stand-ins.ts"
import { type ConnectionVariable, isImage, type Plan, type ServiceUse } from "../plan.ts"
import { cutUrl } from "./connections.ts"

type Variables = Readonly<Record<string, string>>
type Uses = Pick<Plan, "start" | "services" | "externalBecause">

/** An entry of `services`. */
export type Declaration = {
  readonly name: string
  readonly family: EngineName
  readonly variables: Variables
  /** `variables` is the default of its engine. */
  readonly isUsual: boolean
}

export const declaredUses = (plan: Uses): readonly ServiceUse[] =>
  (plan.services ?? []).filter((use) => whyExternal(use, plan) === undefined)

export const externalUses = (plan: Uses): readonly ServiceUse[] =>
  (plan.services ?? []).filter((use) => whyExternal(use, plan) !== undefined)

/** Why the user has to provide a server. A declared one has a generated login, and for a process an unusual port. */
export function whyExternal(use: ServiceUse, plan: Uses): string | undefined {
  const { databases = [], users = [], isFixed } = use
  if (use.declaredAs) return use.externalBecause ?? plan.externalBecause
  if (isFixed) return "its address is fixed in the code"
  if (databases.length + users.length > 0) return "no variable changes the names that the application uses"
  return use.externalBecause ?? whyUnusable(use, isImage(plan)) ?? plan.externalBecause
}

/** Why the application's variables cannot lead it to a declared engine. */
function whyUnusable(use: ServiceUse, isContainer: boolean): string | undefined {
  // Only a whole URL can carry the options with which MongoDB's drivers sign in.
  if (use.name === "mongodb" && !use.variables.some(({ part, endsWith }) => part === "url" && !endsWith))
    return "no variable holds its whole URL"
  const missing = neededParts(use, isContainer).find((part) => !has(use, part))
  return missing && `no variable was found for its ${missing}`
}

const has = ({ variables }: ServiceUse, wanted: ConnectionPart): boolean =>
  variables.some(({ part }) => part === wanted)

const isJdbc = ({ scheme = "" }: ConnectionVariable): boolean => scheme.startsWith("jdbc:")

function neededParts({ name, variables }: ServiceUse, isContainer: boolean): readonly ConnectionPart[] {
  const url = variables.find(({ part }) => part === "url")
  const login = name === "redis" ? (["password"] as const) : (["password", "user"] as const)
  const database = name === "redis" ? [] : (["database"] as const)
  if (url) return [...(isJdbc(url) ? login : []), ...(url.endsWith ? database : [])]
  return ["host", ...login, ...database, ...(isContainer || name === "postgresql" ? [] : (["port"] as const))]
}

export function declarationsOf(plan: Uses): readonly Declaration[] {
  const uses = declaredUses(plan)
  const main = uses.find(({ name }) => name !== "redis")
  return uses.map((use) => {
    const variables: Variables = {
      ...Object.fromEntries(use.variables.map((one) => [one.name, templateOf(use, one)])),
      // PostgreSQL's drivers read these two themselves.
      ...(use.name === "postgresql" &&
        !has(use, "url") &&
        !has(use, "port") &&
        !isImage(plan) && { PGPORT: placeholder("port") }),
      ...(use.expectsTls && !has(use, "url") && { PGSSLMODE: "disable" }),
    }
    const isUsual =
      Object.keys(variables).length === 1 &&
      variables[serviceEngines[use.name].variable] === placeholder("url")
    return { name: use.declaredAs ?? (use === main ? "db" : use.name), family: use.name, variables, isUsual }
  })
}

function templateOf({ name, expectsTls }: ServiceUse, variable: ConnectionVariable): string {
  const { part, scheme = name, endsWith, index } = variable
  const { template } = variable
  if (template !== undefined)
    return expectsTls && part === "url" && /^postgres[^?]*$/.test(template)
      ? `${template}?sslmode=disable`
      : template
  if (part !== "url") return placeholder(part)
  const query = expectsTls && !endsWith ? "?sslmode=disable" : ""
  if (scheme === name && !endsWith && !index) return `${placeholder("url")}${query}`
  const login = isJdbc(variable)
    ? ""
    : `${name === "redis" ? "" : placeholder("user")}:${placeholder("password")}@`
  const url = `${scheme}://${login}${placeholder("host")}:${placeholder("port")}/${index ?? placeholder("database")}`
  return `${cutUrl(url, endsWith)}${query}`
}

/** The values that lead an instance, or a build, to the servers that stand in for external ones. */
export const connectionValues = (uses: readonly ServiceUse[], isBuild: boolean): Variables =>
  Object.fromEntries(
    uses.flatMap(({ name: service, variables, databases }) =>
      variables.map(({ name, part, scheme, endsWith }) => {
        const host = isBuild ? buildHost : undefined
        const value = connectionStandIn(service, part, { scheme, host, database: databases?.[0] })
        return [name, part === "url" ? cutUrl(value, endsWith) : value]
      }),
    ),
  )

/** Only its service may set a variable. A build belongs to no region, so one that needs it gets an address that leads nowhere. */
export function withoutDeclaredVariables<
  Found extends Uses & Pick<Plan, "env" | "buildEnv" | "buildConfig" | "variables">,
>(plan: Found): Found {
  const declared = declarationsOf(plan).flatMap(({ variables }) => Object.keys(variables))
  const isFree = (name: string): boolean => !declared.includes(name)
  const ofBuild = Object.entries(connectionValues(declaredUses(plan), true)).filter(([name]) =>
    plan.buildConfig?.includes(name),
  )
  return {
    ...plan,
    env: Object.fromEntries(Object.entries(plan.env).filter(([name]) => isFree(name))),
    buildEnv: { ...plan.buildEnv, ...Object.fromEntries(ofBuild) },
    buildConfig: plan.buildConfig?.filter(isFree),
    variables: plan.variables?.filter(isFree),
  }
}
