import type { Template } from "./model.ts"

/** `operator` is one of `-`, `?` and `+`, with or without a colon, or empty. `argument` is a template. */
export type Reference = { readonly name: string; readonly operator: string; readonly argument: Template }

const reference = /\$(?:\$|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(?:\}|(:?[-?+])))/g
/** Variables that refer to each other can double the length with each line. */
const maxLength = 1024 ** 2

/** The literal texts and the references of a template, in order. */
export function partsOf(template: Template): readonly (string | Reference)[] {
  const parts: (string | Reference)[] = []
  const pattern = new RegExp(reference)
  let from = 0
  for (let match = pattern.exec(template); match; match = pattern.exec(template)) {
    const [whole, bare, braced, operator = ""] = match
    const [name, start] = [bare ?? braced, match.index + whole.length]
    const end = operator ? closingBrace(template, start) : start - 1
    if (end === undefined) break
    parts.push(
      template.slice(from, match.index),
      name ? { name, operator, argument: template.slice(start, end) } : "$",
    )
    from = pattern.lastIndex = end + 1
  }
  return [...parts, template.slice(from)]
}

/** Like Compose, it takes the last brace if they are unbalanced. */
function closingBrace(text: string, start: number): number | undefined {
  for (let [index, depth] = [start, 1]; index < text.length; index++) {
    if (text[index] === "{") depth++
    else if (text[index] === "}" && --depth === 0) return index
  }
  return text.includes("}", start) ? text.lastIndexOf("}") : undefined
}

/** The variables that a template may use. */
export const variablesIn = (template: Template): readonly string[] =>
  partsOf(template).flatMap((part) =>
    typeof part === "string" ? [] : [part.name, ...variablesIn(part.argument)],
  )

/** The template that stands for exactly this text. */
export const literal = (text: string): Template => text.replaceAll("$", () => "$$")

export type Lookup = {
  readonly valueOf: (name: string) => string | undefined
  /** Gives the text for a variable that has neither a value nor a default. Compose stops if it `isRequired`. */
  readonly missing: (name: string, isRequired: boolean) => string
}

export function expand(template: Template, lookup: Lookup): string {
  const texts = partsOf(template).map((part) => (typeof part === "string" ? part : substitute(part, lookup)))
  if (texts.reduce((length, text) => length + text.length, 0) > maxLength)
    throw new Error("a value of the Compose file exceeds 1 MB with its variables replaced; shorten it")
  return texts.join("")
}

function substitute({ name, operator, argument }: Reference, lookup: Lookup): string {
  const found = lookup.valueOf(name)
  const value = operator.startsWith(":") && found === "" ? undefined : found
  if (operator.endsWith("+")) return value === undefined ? "" : expand(argument, lookup)
  return value ?? (operator.endsWith("-") ? expand(argument, lookup) : lookup.missing(name, operator !== ""))
}

const token = /((?:[^\s\\'";&|<>]|\\.|'[^']*'|"(?:\\.|[^"\\])*")+)|\S/gs
const unescaped = (text: string): string =>
  text.replaceAll(/\\(.)/gs, (_, char: string) => ({ n: "\n", t: "\t" })[char] ?? char)

/**
 * Splits a command like Compose, which ends it at the first shell operator outside quotes, such as && or 2>.
 * Undefined if a quote or an escape is not closed.
 */
export function splitWords(text: string): readonly string[] | undefined {
  const words: string[] = []
  for (const { 0: found, 1: word, index } of text.matchAll(token)) {
    if (word === undefined) return /[;&|<>]/.test(found) ? words : undefined
    if (/^\d+$/.test(word) && text[index + word.length] === ">") break
    words.push(
      word.replaceAll(
        /\\.|'([^']*)'|"((?:\\.|[^"\\])*)"/gs,
        (escaped, single?: string, double?: string) => single ?? unescaped(double ?? escaped),
      ),
    )
  }
  return words
}
