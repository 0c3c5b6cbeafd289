import { isSetting } from "../../../core/model/variable-kinds.ts"
import { engines } from "../../../data/engines/index.ts"
import { type ConnectionVariable, type Plan, type ServiceUse, variablesToSet } from "../plan.ts"
import type { Line } from "../production-env.ts"
import type { Catalog, Variable } from "./catalog.ts"
import { variableNamed } from "./catalog.ts"
import { cutUrl } from "./connections.ts"
import {
  type Declaration,
  declarationsOf,
  externalUses,
  whyExternal,
  withoutDeclaredVariables,
} from "./declarations.ts"
import { isOwnAddress, namesLocalhost, type OwnAddress, withOwnAddress } from "./own-address.ts"
import { furtherVariables, kindOf, localHosts, randomSecret } from "./settings.ts"

const maxFurther = 12

/** The lines of production.env. */
export function configurationLines(plan: Plan, catalog: Catalog, address: OwnAddress): readonly Line[] {
  const { variables = [] } = withoutDeclaredVariables(plan)
  return [
    ...externalUses(plan).flatMap((use) => use.variables.map((variable) => connectionLine(use, variable))),
    ...variables.map((name) => settingLine(variableNamed(catalog, name), address)),
  ]
}

/** The servers that the application gets or needs, and the variables that it may need besides. */
export function checklist(plan: Plan, catalog: Catalog, isTried: boolean): readonly string[] {
  const known = [...variablesToSet(plan), ...Object.keys(plan.env)]
  const further = furtherVariables(catalog, known).filter(
    (name) => variableNamed(catalog, name).use === "required",
  )
  const more = further.length > maxFurther ? ` and ${further.length - maxFurther} more` : ""
  return [
    ...declarationLines(declarationsOf(plan)),
    ...externalUses(plan).map((use) => serviceLine(use, whyExternal(use, plan))),
    ...(further.length > 0
      ? [
          `It also reads ${further.slice(0, maxFurther).join(", ")}${more}${isTried ? ", which the trial left unset" : ""}; add those of the features that you use to production.env.`,
        ]
      : []),
  ]
}

function declarationLines(declared: readonly Declaration[]): readonly string[] {
  if (declared.length === 0) return []
  const titles = declared.map(({ family }) => engines[family].title)
  const names = declared.flatMap(({ variables }) => Object.keys(variables))
  return [
    `Each region gets its own empty ${titles.join(" and ")}, and Immunity sets ${names.join(", ")}. The server needs Docker, Podman or the declared programs.`,
    "To use an existing database instead, set its variables with immunity config set --region production before you commit.",
  ]
}

function serviceLine(
  { name, databases = [], users = [], isFixed }: ServiceUse,
  because: string | undefined,
): string {
  const { title, port } = engines[name]
  const names = [...databases.map((one) => `the database ${one}`), ...users.map((one) => `the user ${one}`)]
  return [
    isFixed
      ? `Provide ${title} on the server itself, at localhost:${port}, with the login in the project's files, because the trial found no variable that changes that address`
      : `Provide ${title}; the file declares no service for it, because ${because}`,
    names.length > 0 ? `It needs ${names.join(" and ")}` : [],
    "",
  ]
    .flat()
    .join(". ")
    .trim()
}

function connectionLine(
  { name: service, databases }: ServiceUse,
  { name, part, scheme, endsWith }: ConnectionVariable,
): Line {
  const { title, port, schemes, sql } = engines[service]
  const database = service === "redis" ? "0" : (databases?.[0] ?? "DATABASE")
  const login = sql && !scheme?.startsWith("jdbc:") ? "USER:PASSWORD@" : ""
  const url = cutUrl(`${scheme ?? schemes[0]}://${login}HOST:${port}/${database}`, endsWith)
  return part === "url"
    ? {
        name,
        value: undefined,
        example: url,
        comment: endsWith ? "the application appends the database" : "",
      }
    : { name, value: undefined, example: part === "port" ? String(port) : "", comment: `${title}: ${part}` }
}

function settingLine(variable: Variable, address: OwnAddress): Line {
  const { name, documentedIn, example = "" } = variable
  const [kind, value] = [kindOf(variable), productionValue(variable, address)]
  if (value === undefined)
    return { name, value, comment: `your own value${documentedIn ? `; see ${documentedIn}` : ""}` }
  if (kind === "secret") return { name, value, comment: "generated", isSecret: true }
  const comment =
    kind === "example"
      ? `as in ${documentedIn ?? "the code"}`
      : address.origin.startsWith("https:")
        ? "from the domain"
        : kind === "hosts"
          ? "add your host name; health checks need these two"
          : "replace it when the application has a host name"
  const former = namesLocalhost(example) && value !== example ? example : undefined
  return { name, value, comment, former, isShared: !isSetting(name, value) }
}

/** A value with which production works at its address; undefined if only the user has one. */
export function productionValue(variable: Variable, address: OwnAddress): string | undefined {
  const { name, example = "" } = variable
  const kind = kindOf(variable)
  if (kind === "secret") return randomSecret(variable)
  if (kind === "hosts") return localHosts(variable, new URL(address.origin).hostname)
  if (kind === "example") return example
  if (kind !== "address" || !isOwnAddress(name)) return undefined
  if (namesLocalhost(example) && !example.includes("${")) return withOwnAddress(name, example, address)
  return example.startsWith("[") ? `["${address.origin}"]` : address.origin
}
