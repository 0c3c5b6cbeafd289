import type { ComposeContainer } from "../../core/model/compose/model.ts"
import type { Commit } from "./commit.ts"
import type { Report } from "./report.ts"
import type { Declaration } from "./schema.ts"
import { at, mappingOf, type Tree, wrong } from "./yaml-tree.ts"

/** A service of the Compose files that runs. */
export type Member = {
  readonly name: string
  readonly role: ComposeContainer["role"]
  readonly tree: Tree
  readonly declared: Declaration
}

/** The merged Compose files of a commit, with the roles of their services. */
export type Product = {
  /** The value of COMPOSE_PROJECT_NAME. */
  readonly name: string
  readonly files: readonly string[]
  readonly commit: Commit
  /** Also those that do not run. */
  readonly services: ReadonlyMap<string, Tree>
  readonly members: readonly Member[]
  readonly sections: ReadonlyMap<string, Tree>
  readonly report: Report
}

/** The top-level definition to which `use` refers; undefined if it has no keys. */
export function definitionOf(
  { sections }: Product,
  section: string,
  name: string,
  use: Tree,
): Tree | undefined {
  if (!mappingOf(sections.get(section)).has(name))
    wrong(use, `add ${name} under the top-level key ${section}`)
  return at(sections.get(section), name)
}
