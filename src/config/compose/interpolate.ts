import { partsOf, type Reference } from "../../core/model/compose/templates.ts"

/** A variable without a value stays in the text as ${NAME}, and is listed in `unset`. */
export type Value = { readonly text: string; readonly unset: readonly string[] }

export type Variables = ReadonlyMap<string, Value>

/** Variables that refer to each other can double the length with each line. */
const maxLength = 1024 ** 2
export const maxNesting = 20

/** Replaces the variables in a text of the file `from`. */
export function interpolate(source: string, variables: Variables, from: string, depth = 0): Value {
  if (depth > maxNesting)
    throw new Error(`a value in ${from} has variables ${depth} levels deep; nest at most ${maxNesting}`)
  const parts = partsOf(source).map(
    (part): Value =>
      typeof part === "string" ? { text: part, unset: [] } : substitute(part, variables, from, depth + 1),
  )
  if (parts.reduce((length, { text }) => length + text.length, 0) > maxLength)
    throw new Error(`a value in ${from} exceeds 1 MB with its variables replaced; shorten it`)
  return {
    text: parts.map(({ text }) => text).join(""),
    unset: [...new Set(parts.flatMap(({ unset }) => unset))],
  }
}

function substitute(
  { name, operator, argument }: Reference,
  variables: Variables,
  from: string,
  depth: number,
): Value {
  const found = variables.get(name)
  const value = operator.startsWith(":") && found?.text === "" ? undefined : found
  if (operator.endsWith("-")) return value ?? interpolate(argument, variables, from, depth)
  if (operator.endsWith("+")) return interpolate(value ? argument : "", variables, from, depth)
  return value ?? { text: `\${${name}}`, unset: [name] }
}
