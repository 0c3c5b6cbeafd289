import { partsOf, type Reference } from "../../core/model/compose/templates.ts"

/** A variable without a value stays in the text as ${NAME}, and is listed in `unset`. */
export type Value = {
  readonly text: string
  readonly unset: readonly string[]
  /** The file with the value. */
  readonly from: string
}

export type Variables = {
  /** From committed files that Compose itself would read. */
  readonly set: ReadonlyMap<string, Value>
  /** From examples of such files. They apply only where there is no default. */
  readonly examples: ReadonlyMap<string, Value>
}

/** Variables that refer to each other can double the length with each line. */
const maxLength = 1024 ** 2
export const maxNesting = 20

/** Replaces the variables in a text of the file `from`. */
export function interpolate(source: string, variables: Variables, from: string, depth = 0): Value {
  if (depth > maxNesting)
    throw new Error(`a value in ${from} has variables ${depth} levels deep; nest at most ${maxNesting}`)
  const parts = partsOf(source).map(
    (part): Value =>
      typeof part === "string"
        ? { text: part, unset: [], from }
        : substitute(part, variables, from, depth + 1),
  )
  if (parts.reduce((length, { text }) => length + text.length, 0) > maxLength)
    throw new Error(`a value in ${from} exceeds 1 MB with its variables replaced; shorten it`)
  return {
    text: parts.map(({ text }) => text).join(""),
    unset: [...new Set(parts.flatMap(({ unset }) => unset))],
    from: parts.find((part) => part.from !== from)?.from ?? from,
  }
}

function substitute(
  { name, operator, argument }: Reference,
  variables: Variables,
  from: string,
  depth: number,
): Value {
  const [set, example] = [variables.set.get(name), variables.examples.get(name)]
  const own = operator.startsWith(":") && set?.text === "" ? undefined : set
  if (operator.endsWith("-")) return own ?? interpolate(argument, variables, from, depth)
  // An empty value in an example is a blank to fill in.
  const value = own ?? (example?.text ? example : undefined)
  if (operator.endsWith("+")) return interpolate(value ? argument : "", variables, from, depth)
  return value ?? { text: `\${${name}}`, unset: [name], from }
}
