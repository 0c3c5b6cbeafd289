import { services } from "../../../services/engines.ts"
import { type ConnectionVariable, type Guess, type ServiceUse, variablesToSet } from "../guess.ts"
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
import { furtherVariables, kindOf, localHosts, ownAddress } from "./settings.ts"

const maxFurther = 12

/** The servers and variables to provide for production, the latter in the format of a `.env` file. */
export function checklist(found: Guess, catalog: Catalog, isTried: boolean): readonly string[] {
  const [uses, { variables = [] }] = [externalUses(found), withoutDeclaredVariables(found)]
  const lines = [
    ...uses.flatMap((use) => use.variables.map((variable) => connectionLine(use, variable))),
    ...variables.map((name) => settingLine(variableNamed(catalog, name))),
  ]
  const further = furtherVariables(catalog, [...variablesToSet(found), ...Object.keys(found.env)]).filter(
    (name) => variableNamed(catalog, name).use === "required",
  )
  const more = further.length > maxFurther ? ` and ${further.length - maxFurther} more` : ""
  return [
    ...declarationLines(declarationsOf(found)),
    ...uses.map((use) => serviceLine(use, whyExternal(use, found))),
    ...(lines.length > 0 ? ["Write these variables to production.env, and keep that file out of git:"] : []),
    ...lines.map((line) => `  ${line}`),
    ...(further.length > 0
      ? [
          `It also reads ${further.slice(0, maxFurther).join(", ")}${more}${isTried ? ", which the trial left unset" : ""}; add those of the features that you use.`,
        ]
      : []),
  ]
}

function declarationLines(declared: readonly Declaration[]): readonly string[] {
  if (declared.length === 0) return []
  const titles = declared.map(({ family }) => services[family].title)
  const names = declared.flatMap(({ variables }) => Object.keys(variables))
  return [
    `Each region gets its own empty ${titles.join(" and ")}, and Immunity sets ${names.join(", ")}. The server needs Docker, Podman or the declared programs.`,
    "To use an existing database instead, set its variables with immunity config set --region production before you commit.",
  ]
}

function serviceLine(
  { name, databases = [], users = [], schemaFile, fixedIn }: ServiceUse,
  because: string | undefined,
): string {
  const { title, port } = services[name]
  const names = [...databases.map((one) => `the database ${one}`), ...users.map((one) => `the user ${one}`)]
  return [
    fixedIn === "code"
      ? `Provide ${title} on the server itself, at localhost:${port}, with the login in the project's files, because the trial found no variable that changes that address`
      : `Provide ${title}; the file declares no service for it, because ${because}`,
    names.length > 0 ? `It needs ${names.join(" and ")}` : [],
    schemaFile === undefined ? [] : `Load ${schemaFile} into it once`,
    "",
  ]
    .flat()
    .join(". ")
    .trim()
}

function connectionLine(
  { name: service, databases }: ServiceUse,
  { name, part, scheme, endsWith }: ConnectionVariable,
): string {
  const { title, port, schemes, sql } = services[service]
  const database = service === "redis" ? "0" : (databases?.[0] ?? "DATABASE")
  const login = sql && !scheme?.startsWith("jdbc:") ? "USER:PASSWORD@" : ""
  const url = cutUrl(`${scheme ?? schemes[0]}://${login}HOST:${port}/${database}`, endsWith)
  if (part === "url") return `${name}=${url}${endsWith ? "   # the application appends the database" : ""}`
  return `${name}=${part === "port" ? port : ""}   # ${title}: ${part}`
}

function settingLine(variable: Variable): string {
  const { name, example = "", documentedIn } = variable
  const quoted = (value: string): string => (/[\s#"]/.test(value) ? `'${value}'` : value)
  switch (kindOf(variable)) {
    case "secret":
      return `${name}=   # random, such as from: ${name === "APP_KEY" ? "echo base64:$(openssl rand -base64 32)" : "openssl rand -hex 32"}`
    case "hosts":
      return `${name}=${quoted(localHosts(variable, ["YOUR_HOST"]))}   # health checks need the last two`
    case "address":
      if (example.startsWith("[")) return `${name}='["https://YOUR_HOST"]'`
      return `${name}=   # ${ownAddress.test(name) ? "the public address" : "your own address"}${/^\w+:\/\/[^$]*$/.test(example) ? `, in place of ${example}` : ", as a URL"}`
    case "example":
      return `${name}=${quoted(example)}   # as in ${documentedIn ?? "the code"}`
    default:
      return `${name}=   # your own value${documentedIn ? `; see ${documentedIn}` : ""}`
  }
}
