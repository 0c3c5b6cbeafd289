import { didYouMean } from "../problem.ts"
import { type KeyRule, serviceRows, topLevelRows } from "./keys.ts"
import { maxReported, type Report } from "./report.ts"
import { entriesOf, isAbsent, itemsOf, type Tree, textIn } from "./yaml-tree.ts"

type Node = { rule?: KeyRule; readonly below: Map<string, Node> }

function nodeOf(rows: typeof serviceRows): Node {
  const root: Node = { below: new Map() }
  for (const [paths, rule] of rows)
    for (const path of paths.split(" ")) {
      let node = root
      for (const key of path.split(".")) {
        const child = node.below.get(key) ?? { below: new Map() }
        node.below.set(key, child)
        node = child
      }
      node.rule = rule
    }
  return root
}

const [service, topLevel] = [nodeOf(serviceRows), nodeOf(topLevelRows)]

/** Reports each key of a service that is ignored, refused or unknown. */
export const checkServiceKeys = (tree: Tree, report: Report): void => checkBelow(service, tree, report)

/** The same for a top-level key. */
export const checkSectionKeys = (key: string, tree: Tree, report: Report): void =>
  checkKey(topLevel, key, tree, report)

function checkBelow(node: Node, tree: Tree, report: Report): void {
  if (node.below.size === 0) return
  for (const item of itemsOf(tree))
    if (item.kind === "mapping")
      for (const [key, value] of entriesOf(item)) checkKey(node, key, value, report)
}

function checkKey(parent: Node, key: string, value: Tree, report: Report): void {
  const node = parent.below.get(key) ?? parent.below.get("*")
  if (!node) {
    if (!key.startsWith("x-") && report.errors.size < maxReported)
      report.refuse(
        value,
        `Compose has no such key, so remove or correct it.${didYouMean(key.slice(0, 100), [...parent.below.keys()])}`,
      )
    return
  }
  const { treatment = "honoured", note = "", except = [] } = node.rule ?? {}
  if (isEmpty(value)) return
  if (treatment === "honoured") checkBelow(node, value, report)
  else if (treatment === "ignored") report.ignore(value, note)
  else if (value.kind !== "text" || !["", ...except].includes(textIn(value).toLowerCase()))
    report.refuse(value, note)
}

const isEmpty = (tree: Tree): boolean =>
  isAbsent(tree) ||
  (tree.kind === "list" && tree.items.length === 0) ||
  (tree.kind === "mapping" && tree.entries.size === 0)
