import type { Value } from "./model.ts"

export type Variables = {
  /** From committed files that Compose itself would read. */
  readonly set: ReadonlyMap<string, Value>
  /** From examples of such files. They apply only where there is no default. */
  readonly examples: ReadonlyMap<string, Value>
}

/** Variables that refer to each other can double the length with each line. */
const maxLength = 1024 ** 2
const reference = /\$(?:\$|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(?:\}|(:?[-?+])))/

/** Replaces the variables in a text of the file `from`. */
export function interpolate(source: string, variables: Variables, from: string): Value {
  const parts: Value[] = []
  const literal = (text: string): Value => ({ text, unset: [], from })
  let rest = source
  for (let match = reference.exec(rest); match; match = reference.exec(rest)) {
    const [whole, bare, braced, operator = ""] = match
    const [name, start] = [bare ?? braced, match.index + whole.length]
    const end = operator ? closingBrace(rest, start) : start - 1
    if (end === undefined) break
    const argument = rest.slice(start, end)
    parts.push(
      literal(rest.slice(0, match.index)),
      name ? substitute(name, operator, argument, variables, from) : literal("$"),
    )
    rest = rest.slice(end + 1)
  }
  if (parts.reduce((length, { text }) => length + text.length, 0) > maxLength)
    throw new Error(`a value in ${from} exceeds 1 MB with its variables replaced; shorten it`)
  return {
    text: parts.map(({ text }) => text).join("") + rest,
    unset: [...new Set(parts.flatMap(({ unset }) => unset))],
    from: parts.find((part) => part.from !== from)?.from ?? from,
  }
}

function substitute(
  name: string,
  operator: string,
  argument: string,
  variables: Variables,
  from: string,
): Value {
  const [set, example] = [variables.set.get(name), variables.examples.get(name)]
  const own = operator.startsWith(":") && set?.text === "" ? undefined : set
  if (operator.endsWith("-")) return own ?? interpolate(argument, variables, from)
  // An empty value in an example is a blank to fill in.
  const value = own ?? (example?.text ? example : undefined)
  if (operator.endsWith("+")) return interpolate(value ? argument : "", variables, from)
  return value ?? { text: `\${${name}}`, unset: [name], from }
}

/** Like Compose, it takes the last brace if they are unbalanced. */
function closingBrace(text: string, start: number): number | undefined {
  for (let [index, depth] = [start, 1]; index < text.length; index++) {
    if (text[index] === "{") depth++
    else if (text[index] === "}" && --depth === 0) return index
  }
  return text.includes("}", start) ? text.lastIndexOf("}") : undefined
}
