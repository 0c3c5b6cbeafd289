import { posix } from "node:path"
import { type ComposeMount, fileKey, type Template } from "../../core/model/compose/model.ts"
import { fixedAt, fixedIn, fixedPathIn, templateIn } from "./fields.ts"
import { definitionOf, type Product } from "./product.ts"
import { at, itemsOf, type Tree, wrong } from "./yaml-tree.ts"

type Content =
  | { readonly kind: "commit"; readonly path: string }
  | { readonly kind: "value"; readonly key: string; readonly source: string }
  | { readonly kind: "text"; readonly text: Template }

/** The files that the keys `secrets` and `configs` give to a container. */
export const secretMounts = (product: Product, service: Tree): readonly ComposeMount[] =>
  (["secrets", "configs"] as const).flatMap((section) =>
    itemsOf(at(service, section)).map((use): ComposeMount => {
      const { target, content } = secretOf(product, section, use)
      return {
        ...content,
        target: posix.resolve(section === "secrets" ? "/run/secrets" : "/", target),
        isReadOnly: true,
      }
    }),
  )

export function secretOf(
  product: Product,
  section: "secrets" | "configs",
  use: Tree,
): { readonly target: string; readonly content: Content } {
  const long = use.kind === "mapping" ? use : undefined
  const name = long ? (fixedAt(long, "source") ?? wrong(use, "add the key source")) : fixedIn(use)
  const definition = definitionOf(product, section, name, use)
  const content =
    contentOf(product, name, definition) ??
    wrong(
      definition ?? use,
      `give ${name} a file or an environment variable under the top-level key ${section}`,
    )
  return { target: fixedAt(long, "target") ?? name, content }
}

function contentOf({ commit }: Product, name: string, definition: Tree | undefined): Content | undefined {
  const [file, variable, text] = [
    at(definition, "file"),
    fixedAt(definition, "environment"),
    at(definition, "content"),
  ]
  if (text) return { kind: "text", text: templateIn(text) }
  if (variable) return { kind: "value", key: variable, source: `the variable ${variable}` }
  if (!file) return at(definition, "external") && { kind: "value", key: fileKey(name), source: name }
  const source = fixedPathIn(file)
  const { kind, path } = commit.find(source)
  return kind === "absent" || kind === "outside"
    ? { kind: "value", key: fileKey(source), source }
    : { kind: "commit", path }
}
