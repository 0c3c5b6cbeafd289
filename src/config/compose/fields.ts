// Reads single values of a service: as templates, or with the variables that are known when the file is read.
import type { Assignment, Template, Words } from "../../core/model/compose/model.ts"
import { partsOf, splitWords } from "../../core/model/compose/templates.ts"
import { maxNesting } from "./interpolate.ts"
import { resolvePath } from "./paths.ts"
import { at, entriesOf, itemsOf, type Tree, valueIn, wrong } from "./yaml-tree.ts"

const maxLength = 100_000

export function templateIn(tree: Tree): Template {
  if (tree.kind !== "text") return wrong(tree, "write a string, in quotes if it contains a colon")
  const problem = templateProblem(tree.text)
  return problem ? wrong(tree, problem) : tree.text
}

export function templateProblem(text: Template, depth = 0): string | undefined {
  if (text.length > maxLength || text.includes("\0")) return "use at most 100,000 characters, and no NUL"
  if (depth > maxNesting) return `nest at most ${maxNesting} variables`
  for (const part of partsOf(text)) {
    const problem =
      typeof part === "string"
        ? part.includes("${") && `write a variable as \${NAME} or \${NAME:-default}, and a dollar sign as $$`
        : templateProblem(part.argument, depth + 1)
    if (problem) return problem
  }
  return undefined
}

export function wordsIn(tree: Tree): Words {
  if (tree.kind === "list") return itemsOf(tree).map(templateIn)
  const text = templateIn(tree)
  return text.includes("$") || splitWords(text) ? text : wrong(tree, "close its quote or escape")
}

export const assignmentsIn = (tree: Tree | undefined): readonly Assignment[] =>
  entriesOf(tree).map(([name, value]) => {
    if (name === "") wrong(value, "give the variable a name")
    return value.kind === "null" ? { name } : { name, value: templateIn(value) }
  })

/** Stops at a variable without a value. Those in `known` stay in the text. */
export function fixedIn(tree: Tree, known: readonly string[] = []): string {
  templateIn(tree)
  const { text, unset } = valueIn(tree)
  const name = unset.find((one) => !known.includes(one))
  return name === undefined
    ? text
    : wrong(
        tree,
        `${name} has no value, and this key is read before a region's configuration applies; set it under build.env in immunity.yaml, or write \${${name}:-DEFAULT}`,
      )
}

/** Undefined for an empty string too, as Compose does not tell the two apart. */
export const fixedAt = (tree: Tree | undefined, ...keys: readonly string[]): string | undefined =>
  optional(at(tree, ...keys), fixedIn) || undefined

/** `resolvePath` understands these. */
export const pathVariables: readonly string[] = ["PWD", "HOME"]

export const fixedPathIn = (tree: Tree, folder: string = tree.origin.folder): string =>
  resolvePath(folder, fixedIn(tree, pathVariables))

export const optional = <T>(tree: Tree | undefined, read: (tree: Tree) => T): T | undefined =>
  tree && read(tree)

export function flagIn(tree: Tree): boolean {
  const text = fixedIn(tree)
  return (
    /^(true|yes|y|on)$/i.test(text) ||
    (!/^(false|no|n|off)$/i.test(text) && wrong(tree, "write true or false"))
  )
}

export function numberIn(tree: Tree): number {
  const text = fixedIn(tree)
  return /^(\d{1,15}(\.\d*)?|\.\d+)$/.test(text)
    ? Number(text)
    : wrong(tree, "write a number that is not negative")
}

export function integerIn(tree: Tree): number {
  const text = fixedIn(tree)
  return /^(-1|\d{1,15})$/.test(text) ? Number(text) : wrong(tree, "write a whole number")
}

export function bytesIn(tree: Tree): number {
  const [, count, unit = ""] = /^(\d{1,15}(?:\.\d+)?) ?([kmgt])?i?b?$/.exec(fixedIn(tree).toLowerCase()) ?? []
  if (count === undefined) return wrong(tree, "write a size such as 512m or 2g")
  return Math.floor(Number(count) * 1024 ** (unit ? "kmgt".indexOf(unit) + 1 : 0))
}

const milliseconds: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  ms: 1,
  s: 1e3,
  m: 6e4,
  h: 36e5,
  d: 864e5,
  w: 6048e5,
}

export function durationIn(tree: Tree): number {
  const text = fixedIn(tree)
  const parts = [...text.matchAll(/(\d{1,12}(?:\.\d{1,9})?)(ns|us|ms|[smhdw])/gy)]
  if (text !== "0" && (text === "" || parts.map(([whole]) => whole).join("") !== text))
    wrong(tree, "write a duration such as 30s or 1m30s")
  return Math.ceil(
    parts.reduce((sum, [, count, unit = ""]) => sum + Number(count) * (milliseconds[unit] ?? 0), 0),
  )
}

/** Leaves out the fields without a value, so that a stored policy equals the one that was read. */
export const defined = <const T extends object>(fields: T): T =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as T
