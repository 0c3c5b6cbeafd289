import type { Value } from "typebox/value"
import { didYouMean } from "./problem.ts"
import { amountPattern, durationPattern, memoryPattern, sharePattern } from "./units.ts"

export type SchemaError = ReturnType<typeof Value.Errors>[number]

/** Replacements for messages of the parser that only programmers understand. */
export const syntax: Readonly<Record<string, string>> & {
  readonly DUPLICATE_KEY: string
  readonly TAB_AS_INDENT: string
} = {
  DUPLICATE_KEY: "duplicate key; remove one of the two",
  MULTIPLE_DOCS: "only one YAML document is allowed; remove this --- and everything after it",
  TAB_AS_INDENT: "YAML does not allow tabs for indentation; use spaces",
}

/** The schema's types. */
const kinds: Readonly<Record<string, string>> = {
  array: "a list",
  object: "a mapping of keys to values",
  string: "text",
  number: "a number",
  integer: "a whole number",
  boolean: "true or false",
}

/** The expected form of a value, and how to write it where only its quotes are wrong. */
export function mustBe(error: SchemaError, value: unknown): string {
  switch (error.keyword) {
    case "type": {
      const types = [error.params.type].flat()
      const kind = types.map((type) => kinds[type] ?? type).join(" or ")
      return `must be ${kind}${requoted(types, value)}`
    }
    case "const":
      return `must be ${JSON.stringify(error.params.allowedValue)}`
    case "minimum":
      return `must be at least ${error.params.limit}`
    case "maximum":
      return `must be at most ${error.params.limit}`
    default:
      return error.message
  }
}

/** The literals allowed at this path. */
export function literalsOf(schemaPath: string, schema: unknown): readonly string[] {
  const choice = resolvePointer(schema, schemaPath.replace(/\/anyOf\/\d+(\/const)?$/, "")) as
    | { anyOf?: readonly { const?: unknown }[] }
    | undefined
  return (choice?.anyOf ?? []).flatMap((one) => (typeof one.const === "string" ? [one.const] : []))
}

type Choice = {
  readonly const?: unknown
  readonly type?: string
  readonly description?: string
  readonly properties?: object
}

/** Whether the error is only the type mismatch of a string literal. */
export const isLiteralTypeError = ({ keyword, schemaPath }: SchemaError, schema: unknown): boolean =>
  keyword === "type" && typeof (resolvePointer(schema, schemaPath) as Choice | undefined)?.const === "string"

/** Where words are among the choices: `must be none or a mapping such as { path: … }`. */
export function choicesAt({ keyword, schemaPath }: SchemaError, schema: unknown): string | undefined {
  const union = resolvePointer(schema, schemaPath.replace(/(\/anyOf\/\d+)+$/, "")) as
    | { readonly anyOf?: readonly Choice[] }
    | undefined
  if (!["type", "const"].includes(keyword) || !union?.anyOf?.some((one) => typeof one.const === "string"))
    return undefined
  const choices = union.anyOf.flatMap((one) => one.const ?? one.description ?? formOf(one) ?? [])
  return `must be ${[...new Set(choices)].join(" or ")}`
}

function formOf({ type = "", properties = {} }: Choice): string | undefined {
  const [key] = Object.keys(properties)
  return key === undefined ? kinds[type] : `a mapping such as { ${key}: … }`
}

/** The message for a key that a map does not have, or whose name has another form. */
export function unknownKey(key: string, schemaPath: string, schema: unknown): string {
  const at = resolvePointer(schema, schemaPath.replace(/\/additionalProperties$/, "")) as
    | { readonly properties?: object; readonly patternProperties?: object; readonly description?: string }
    | undefined
  if (at?.properties === undefined && at?.description !== undefined)
    return `invalid name "${key}"; use ${at.description}`
  return `unknown key "${key}".${didYouMean(key, Object.keys(at?.properties ?? {}))}`
}

/** Follows a JSON pointer such as `#/properties/regions/items`. */
function resolvePointer(schema: unknown, pointer: string): unknown {
  let current: unknown = schema
  for (const part of pointer.replace(/^#\/?/, "").split("/").filter(Boolean)) {
    current =
      typeof current === "object" && current !== null ? (current as Record<string, unknown>)[part] : undefined
  }
  return current
}

/** `: write it without quotes` */
function requoted(types: readonly string[], value: unknown): string {
  if (types.join() === "string" && (typeof value === "number" || typeof value === "boolean"))
    return `: write it in quotes: "${value}"`
  if (types.join() === "string" && value?.constructor === Object)
    return ": put text that contains a colon in quotes"
  if (typeof value !== "string") return ""
  if (types.includes("boolean") && /^(true|yes|on|false|no|off)$/i.test(value))
    return `: write ${/^(true|yes|on)$/i.test(value)}`
  const isNumber = types.includes("number") || (types.includes("integer") && !value.includes("."))
  return isNumber && /^[0-9]+(\.[0-9]+)?$/.test(value) ? `: write ${value} without quotes` : ""
}

/** Explains a value that does not match its pattern: a duration, a share, an amount. */
export function wrongValue(
  { keyword, schemaPath, instancePath, params }: SchemaError,
  schema: unknown,
  value: unknown,
  shown: string,
): { readonly code: string; readonly message: string } | undefined {
  if (["maxItems", "maxProperties", "maxLength"].includes(keyword)) {
    const size = typeof value === "string" ? value.length : Object.keys(value as object).length
    const unit = typeof value === "string" ? "characters" : "entries"
    const name = instancePath.slice(1).replaceAll("/", ".")
    const { limit } = params as { readonly limit: number }
    return { code: "C102", message: `${name} has ${size} ${unit}, but the limit is ${limit}` }
  }
  if (!["pattern", "type", "minimum", "maximum"].includes(keyword)) return undefined
  const at = resolvePointer(schema, schemaPath) as
    | { readonly description?: string; readonly pattern?: string }
    | undefined
  const is = at?.description ?? ""
  const isScalar = typeof value === "string" || typeof value === "number"
  if (isScalar && at?.pattern === durationPattern)
    return { code: "C103", message: `${shown} is not ${is}.${asDuration(String(value))}` }
  if (isScalar && at?.pattern === amountPattern)
    return { code: "C104", message: `${shown} needs a unit: expected ${is}.${withPoint(value)}` }
  if (typeof value === "number" && at?.pattern === memoryPattern)
    return { code: "C104", message: `${shown} needs a unit: write ${value}MB for megabytes.` }
  if (isScalar && at?.pattern === sharePattern)
    return { code: "C105", message: `${shown} is not ${is}.${asShare(value)}` }
  if (value === null && is) return { code: "C102", message: `the value is empty; expected ${is}` }
  if (keyword !== "pattern") return undefined
  return {
    code: "C105",
    message: is ? `${shown} is not ${is}.${withPoint(value)}` : `${shown} has an invalid format.`,
  }
}

const units = { ms: "ms", s: "s", m: "m", h: "h", d: "d" } as const

/** `5 mintes` → ` Write 5m.` */
function asDuration(text: string): string {
  const found = /^(\d+(?:[.,]\d+)?) ?(ms|[smhd]|$)/i.exec(text)
  if (!found) return ""
  const [, digits = "", unit = ""] = found
  const count = digits.replace(",", ".")
  if (unit === "") return text === digits ? ` Write ${count}s for seconds, ${count}m for minutes.` : ""
  return ` Write ${count}${units[unit.toLowerCase() as keyof typeof units]}.`
}

/** `0.05` → ` Write 0.05% or 5%.` */
function asShare(value: string | number): string {
  if (typeof value === "string" && value.includes(",")) return withPoint(value)
  const number = Number(value)
  if (!(number > 0 && number <= 100)) return ""
  return ` Write ${number}%${number <= 1 ? ` or ${Number((number * 100).toFixed(6))}%` : ""}.`
}

/** `0,5 %` → ` Write 0.5%.` */
const withPoint = (value: unknown): string =>
  typeof value === "string" && /^\d+,\d+[^,]*$/.test(value) ? ` Write ${value.replace(",", ".")}.` : ""

/** Space characters that neither shells nor parsers treat as spaces. */
export const space = /[\u00a0\u1680\u2000-\u200b\u202f\u205f\u3000\ufeff]/
export const quote = /[“”„‟]|[‘’‚‛]/
/** A dash at the start of a word, where a word processor replaced two hyphens. */
export const dash = /(?<=^|[ \t\n])[–—−](?=[-–a-zA-Z])/

/** Names characters in a faulty line that resemble the right ones. */
export function lookalikesIn(line: string): string {
  const mark = quote.exec(line)?.[0]
  const long = /[–—−]/.exec(line)?.[0]
  return [
    ...(space.test(line)
      ? ["This line contains a non-breaking space; replace it with a regular space."]
      : []),
    ...(mark ? [`YAML does not treat ${mark} as a quotation mark; replace it with ".`] : []),
    ...(long ? [`YAML does not treat ${long} as a hyphen; replace it with -.`] : []),
  ].join(" ")
}
