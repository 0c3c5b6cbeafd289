// Decides the mounts that the reader leaves to the owner, and finds the folders for uploads that no volume keeps.
import { posix } from "node:path"
import type { Commit } from "../../../config/compose/commit.ts"
import { type Use, usesOf } from "../../../config/compose/mount-uses.ts"
import { settingsFolders } from "../../../config/compose/mounts.ts"
import { Report } from "../../../config/compose/report.ts"
import { at, entriesOf, type Tree } from "../../../config/compose/yaml-tree.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { databaseFile, persistentFolder } from "../../../lib/path-names.ts"
import { withImageFolders } from "../image-project.ts"
import type { Project } from "../project.ts"
import { type Proposal, withData, withDeclaration } from "./proposal.ts"
import type { Service } from "./services.ts"

/** The mounts of a service. A mistake in one is left to the reader, which explains it. */
export function mountsOf(
  proposal: Proposal,
  { name, tree }: Service,
  commit: Commit,
  sections: ReadonlyMap<string, Tree>,
): readonly Use[] {
  const declared = proposal.services[name]
  if (!declared) return []
  const { data: _, writable: __, ...rest } = declared
  const member = {
    name,
    tree,
    declared: rest,
    role: declared.role === "none" ? "task" : declared.role,
  } as const
  return usesOf(
    {
      name,
      files: proposal.files,
      commit,
      sections,
      members: [member],
      services: new Map(),
      report: new Report(),
    },
    member,
  )
}

/** What may hold users' files is kept. Code and settings come from each commit. */
export const withMounts = (
  first: Proposal,
  uses: readonly Use[],
  contexts: readonly string[],
  commit: Commit,
): Proposal =>
  uses.reduce((proposal, { found, target, isReadOnly, member: { name, role } }) => {
    const writable = (): Proposal =>
      withDeclaration(proposal, name, { writable: [...(proposal.services[name]?.writable ?? []), target] })
    // As data, it would keep the packages of the first release.
    if (!found && role !== "service" && /\/(node_modules|\.next|\.?venv)$/.test(target)) return writable()
    if (found?.kind === "outside")
      return withData(proposal, name, databaseFile.test(target) ? { file: target } : target)
    if (!found || isReadOnly || isWithin(target, settingsFolders)) return proposal
    if (
      databaseFile.test(found.path) ||
      (found.kind === "absent" && /\.(json|txt|log|csv)$/.test(found.path))
    )
      return role === "service" ? proposal : withData(proposal, name, { file: target })
    if (found.kind !== "folder" || !commit.hasContent(found.path)) return proposal
    if (found.path === "." || contexts.some((context) => isWithin(context, [found.path]))) return proposal
    if (role === "service" || holdsData(found.path)) return withData(proposal, name, target)
    return writable()
  }, first)

const holdsData = (path: string): boolean =>
  path.split("/").some((name) => persistentFolder.test(name) || /upload|backup/i.test(name))

/** No trial uploads every kind of file, but a Dockerfile or git reserves the folders for them. */
export function uploadFoldersOf(
  project: Project,
  { dockerfile, kind }: Service,
  uses: readonly Use[],
): readonly string[] {
  if (!dockerfile || kind !== undefined) return []
  const mounted = uses
    .map(({ target }) => target)
    .filter((target) => !isWithin(dockerfile.workingFolder, [target]))
  const { data = [] } = withImageFolders(project, dockerfile, {
    by: "",
    start: "",
    env: {},
    health: undefined,
    notes: [],
    writable: mounted,
  })
  // Images with the same context may each have only a part of it.
  const isCopied = (folder: string): boolean =>
    dockerfile.folders.includes(folder) ||
    dockerfile.copied.some((source) =>
      isWithin(folder, [posix.join(dockerfile.workingFolder, source).replace(/\/$/, "")]),
    )
  return data.filter((folder) => posix.isAbsolute(folder) && isCopied(folder))
}

const readAtStart =
  /^(environment|command|entrypoint|ports|expose|labels|user|hostname|container_name|working_dir|test|args)$/

/** The values of a service that the reader needs before a region's configuration applies. */
export const fixedValuesOf = (tree: Tree): readonly Tree[] =>
  tree.kind === "mapping"
    ? entriesOf(tree).flatMap(([key, value]) =>
        readAtStart.test(key) || (key === "image" && at(tree, "build")) ? [] : fixedValuesOf(value),
      )
    : tree.kind === "list"
      ? tree.items.flatMap(fixedValuesOf)
      : tree.kind === "text"
        ? [tree]
        : []
