import { interpolate } from "./interpolate.ts"
import { isAbsent, itemsOf, mappingOf, type Tree, wrong } from "./yaml-tree.ts"

const replaced = /^(command|entrypoint|healthcheck\.test)$/
/** Mappings that may be written as lists of NAME=VALUE, or of names. */
const assignments = /^(environment|build\.args|(deploy\.|build\.)?labels)$/
const names = /^(depends_on|networks)$/
const lists = /^(env_file|tmpfs)$/

/** Merges two definitions of a service. Lists are joined; their duplicates are removed after interpolation. */
export function merge(base: Tree | undefined, over: Tree, path = ""): Tree {
  if (!base || isAbsent(base) || over.replaces || replaced.test(path)) return over
  if (over.kind === "null") return base
  if (base.kind === "list" && over.kind === "list") return { ...base, items: [...base.items, ...over.items] }
  if (base.kind !== "mapping" || over.kind !== "mapping") return over
  const entries = new Map(base.entries)
  for (const [key, value] of over.entries)
    entries.set(key, assignments.test(path) ? value : merge(entries.get(key), value, below(path, key)))
  return { ...base, entries }
}

/** Gives each key of a service that has two forms the longer one, so that both can be merged. */
export function inLongForm(tree: Tree, path = ""): Tree {
  if (tree.kind === "text" && path === "build")
    return { ...tree, kind: "mapping", entries: new Map([["context", { ...tree, replaces: false }]]) }
  if (tree.kind === "text" && lists.test(path)) return { ...tree, kind: "list", items: [tree] }
  if (tree.kind === "list" && (assignments.test(path) || names.test(path)))
    return { ...tree, kind: "mapping", entries: new Map(itemsOf(tree).map(assignmentIn)) }
  if (isAbsent(tree) || !["", "build", "deploy"].includes(path)) return tree
  const entries = [...mappingOf(tree)].map(([key, one]) => [key, inLongForm(one, below(path, key))] as const)
  return { ...tree, kind: "mapping", entries: new Map(entries) }
}

function assignmentIn(item: Tree): readonly [string, Tree] {
  if (item.kind !== "text")
    return wrong(item, "write each item as NAME=VALUE, in quotes if it contains a colon")
  const [, name = "", text] = /^([^=]*)(?:=(.*))?$/s.exec(item.text) ?? []
  const key = interpolate(name, item.origin.variables, item.origin.file).text
  return [key, text === undefined ? { ...item, kind: "null" } : { ...item, text }]
}

const below = (path: string, key: string): string => (path ? `${path}.${key}` : key)
