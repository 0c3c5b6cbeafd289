import { isAlias, isMap, isScalar, isSeq, LineCounter, parseAllDocuments, type Scalar, visit } from "yaml"
import { interpolate, type Value, type Variables } from "./interpolate.ts"

/** What the values of one file are resolved against, wherever a merge puts them. */
export type Origin = {
  readonly file: string
  readonly folder: string
  readonly variables: Variables
  /** The files from which the variables come. An earlier list takes precedence, and within a list a later file. */
  readonly envFiles: readonly (readonly string[])[]
}

export type Tree = {
  readonly origin: Origin
  readonly line: number
  readonly field: string
  /** It is tagged with !override or !reset. */
  readonly replaces: boolean
} & (
  | { readonly kind: "null" | "reset" }
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "list"; readonly items: readonly Tree[] }
  | { readonly kind: "mapping"; readonly entries: ReadonlyMap<string, Tree> }
)

/** A mistake in a file. Its message names the place and the fix. */
export class Mistake extends Error {}

const maxValues = 50_000
const maxDepth = 50
/** The sum of the lengths that are parsed to indent values. */
const maxRepairedCharacters = 300_000
const indent = " ".repeat(40)

/** Parses each document of a file, with its aliases and merge keys expanded. */
export function parseTrees(source: string, origin: Origin): readonly Tree[] {
  const lines = new LineCounter()
  const mistake = (offset: number, message: string) =>
    new Mistake(`${origin.file}, line ${lines.linePos(offset).line}: ${message}`)
  const anchored = new Map<unknown, unknown>()
  let values = 0

  function treeOf(node: unknown, field: string, depth: number, parentOffset: number): Tree {
    const known = isAlias(node) || isScalar(node) || isSeq(node) || isMap(node) ? node : undefined
    const offset = known?.range?.[0] ?? parentOffset
    if (++values > maxValues || depth > maxDepth)
      throw mistake(offset, "the file is too large or too deep with its aliases expanded; use fewer aliases")
    if (isAlias(node)) {
      if (!anchored.get(node)) throw mistake(offset, `*${node.source} is unknown; define its anchor above it`)
      return treeOf(anchored.get(node), field, depth + 1, offset)
    }
    const replaces = known?.tag === "!override" || known?.tag === "!reset"
    const place = { origin, field, line: lines.linePos(offset).line, replaces }
    if (known?.tag === "!reset") return { ...place, kind: "reset" }
    if (isSeq(node))
      return {
        ...place,
        kind: "list",
        items: node.items.map((item) => treeOf(item, field, depth + 1, offset)),
      }
    if (!isMap(node))
      return isScalar(node) && node.value !== null
        ? { ...place, kind: "text", text: scalarText(node) }
        : { ...place, kind: "null" }
    const [entries, ownKeys] = [new Map<string, Tree>(), new Set<string>()]
    for (const pair of node.items) {
      const keyTree = treeOf(pair.key, field, depth + 1, offset)
      const key = keyTree.kind === "text" ? keyTree.text : wrong(keyTree, "use a name as the key")
      const value = treeOf(
        pair.value,
        key === "<<" ? field : `${field}${field && "."}${key}`,
        depth + 1,
        offset,
      )
      if (key === "<<") {
        for (const [name, merged] of itemsOf(value).flatMap((one) => [...mappingOf(one)]))
          if (!entries.has(name)) entries.set(name, merged)
      } else {
        if (ownKeys.has(key)) wrong(keyTree, "this key appears twice; remove one")
        ownKeys.add(key)
        entries.set(key, value)
      }
    }
    return { ...place, kind: "mapping", entries }
  }

  // YAML allows CR alone as a line break, but the parser does not. Its check of keys takes quadratic time.
  const options = { lineCounter: lines, uniqueKeys: false, merge: false, prettyErrors: false }
  const text = withIndentedValues(source.replaceAll(/\r\n?/g, "\n"))
  return parseAllDocuments(text, options).map((document) => {
    const [error] = document.errors
    const space = error ? text.search(/[:\n] *\u00a0/) : -1
    if (space >= 0) throw mistake(space + 1, "a no-break space is not valid here; type a normal space")
    if (error) throw mistake(error.pos[0], `${error.message}; correct the YAML`)
    const anchors = new Map<string, unknown>()
    visit(document, {
      Alias: (_, alias) => void anchored.set(alias, anchors.get(alias.source)),
      Value: (_, value) => void (value.anchor && anchors.set(value.anchor, value)),
    })
    return treeOf(document.contents, "", 0, 0)
  })
}

/** Compose accepts a quoted value or a list in brackets whose later lines are not indented, although YAML does not. */
function withIndentedValues(original: string): string {
  let text = original
  for (let budget = maxRepairedCharacters; budget > text.length; budget -= Math.max(text.length, 5_000)) {
    const [error] = parseAllDocuments(text, { uniqueKeys: false, prettyErrors: false }).flatMap(
      ({ errors }) => errors,
    )
    if (!error) return text
    const next = text.slice(error.pos[0]).search(/\S/)
    const at = error.pos[0] + next
    const startsLine = next >= 0 && /\n *$/.test(text.slice(Math.max(0, at - indent.length), at))
    if (!startsLine || !/^(Missing closing .quote|Flow \w+ in block)/.test(error.message)) break
    text = text.slice(0, at) + indent + text.slice(at)
  }
  return original
}

/** Compose reads 1.10 as 1.1, 010 as 8 and 1_000 as 1000, and keeps every digit of a long integer. */
function scalarText({ value, type, source = "" }: Scalar): string {
  if (type === "PLAIN" && /^[1-9]\d*(_\d+)+$/.test(source)) return source.replaceAll("_", "")
  if (typeof value !== "number") return String(value)
  if (/^0[0-7]+$/.test(source)) return String(BigInt(`0o${source}`))
  return /^-?\d+$/.test(source) ? String(BigInt(source)) : String(value)
}

export function wrong(tree: Tree, fix: string): never {
  throw new Mistake(describeMistake(tree, fix))
}

export function describeMistake(tree: Tree, fix: string): string {
  const value = tree.kind === "text" ? JSON.stringify(tree.text.slice(0, 80)) : `a ${tree.kind}`
  const place = `${tree.origin.file}, line ${tree.line}`
  return `${place}: ${tree.field || "the file"} has ${tree.kind === "null" ? "no value" : value}; ${fix}`
}

export const isAbsent = (tree: Tree | undefined): boolean =>
  tree?.kind === "null" || tree?.kind === "reset" || !tree

/** The entries of a mapping, including those that !reset removes from an earlier file. */
export function mappingOf(tree: Tree | undefined): ReadonlyMap<string, Tree> {
  if (!tree || isAbsent(tree)) return new Map()
  return tree.kind === "mapping" ? tree.entries : wrong(tree, "write a mapping of keys to values")
}

export const entriesOf = (tree: Tree | undefined): readonly (readonly [string, Tree])[] =>
  [...mappingOf(tree)].filter(([, value]) => value.kind !== "reset")

export const at = (tree: Tree | undefined, ...keys: readonly string[]): Tree | undefined =>
  keys.reduce((parent, key) => {
    const child = mappingOf(parent).get(key)
    return isAbsent(child) ? undefined : child
  }, tree)

/** A single value counts as a list of one. */
export const itemsOf = (tree: Tree | undefined): readonly Tree[] =>
  (tree?.kind === "list" ? tree.items : tree ? [tree] : []).filter((item) => !isAbsent(item))

export const valueIn = (tree: Tree): Value =>
  tree.kind === "text"
    ? interpolate(tree.text, tree.origin.variables, tree.origin.file)
    : wrong(tree, "write a string, in quotes if it contains a colon")

export const textIn = (tree: Tree): string => valueIn(tree).text

/** Undefined for an empty string too, as Compose does not tell the two apart. */
export function textAt(tree: Tree | undefined, ...keys: readonly string[]): string | undefined {
  const found = at(tree, ...keys)
  return (found && textIn(found)) || undefined
}
