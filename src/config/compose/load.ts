import { posix } from "node:path"
import { readCommitted, type Sources, variablesIn } from "./env-files.ts"
import { inLongForm, merge } from "./merge.ts"
import { isRemote, leavesProject, pathIn } from "./paths.ts"
import {
  at,
  entriesOf,
  itemsOf,
  Mistake,
  mappingOf,
  type Origin,
  parseTrees,
  type Tree,
  textAt,
  textIn,
  wrong,
} from "./yaml-tree.ts"

/** Merged files whose variables are not replaced yet. */
export type Merged = {
  readonly services: Map<string, Tree>
  /** The top-level keys besides `services`. `include` has only an entry that leads outside the project. */
  readonly sections: Map<string, Tree>
}

type Loader = {
  readonly project: Sources
  readonly root: Origin
  readonly opened: string[]
}

const maxOpened = 500
const sections = /^(services|version|include|volumes|networks|secrets|configs|models|name)$/

/** Follows the Compose specification for overriding files, `include` and `extends`. `given` overrides `.env`. */
export function load(
  project: Sources,
  files: readonly string[],
  given: Readonly<Record<string, string>> = {},
): Merged {
  const [file = ""] = files
  const folder = posix.dirname(file)
  const envFiles = [posix.join(folder, ".env")]
  const outer = new Map(Object.entries(given).map(([name, text]) => [name, { text, unset: [] }]))
  const root = { file, folder, variables: variablesIn(project, envFiles, outer), envFiles: [envFiles] }
  return mergeFiles({ project, root, opened: [] }, files, root, [])
}

/** Reads one document that has neither `include` nor `extends`. */
const flat = (document: Tree): Merged => ({
  services: servicesIn(document),
  sections: new Map(
    isVersion1(document)
      ? []
      : [...mappingOf(document)].filter(([key]) => !/^(services|include|x-.*)$/.test(key)),
  ),
})

function mergeFiles(
  loader: Loader,
  files: readonly string[],
  origin: Origin,
  parents: readonly string[],
): Merged {
  const all = empty()
  for (const file of files)
    for (const document of open(loader, { ...origin, file })) {
      const own = empty()
      for (const entry of itemsOf(at(document, "include")))
        add(own, included(loader, entry, [...parents, file]))
      add(own, flat(document))
      const services = [...own.services].map(
        ([name, one]) => [name, extended(loader, one, own.services, [])] as const,
      )
      add(all, { ...own, services: new Map(services) })
      if (mappingOf(document).get("services")?.replaces)
        all.services.forEach((_, name) => void (own.services.has(name) || all.services.delete(name)))
    }
  return all
}

function included(loader: Loader, entry: Tree, parents: readonly string[]): Merged {
  const long = entry.kind === "mapping" ? entry : undefined
  const paths = itemsOf(long ? at(long, "path") : entry)
  const files = paths.flatMap((path) => fileAt(loader, path) ?? [])
  const [file] = files
  if (!file || files.length < paths.length) return { ...empty(), sections: new Map([["include", entry]]) }
  if (files.some((one) => parents.includes(one)))
    wrong(entry, "that file includes this one; remove one of the includes")
  const [directory, envFiles] = [at(long, "project_directory"), itemsOf(at(long, "env_file")).map(pathIn)]
  const folder = directory ? pathIn(directory) : posix.dirname(file)
  const sources = envFiles.length > 0 ? envFiles : [posix.join(folder, ".env")]
  const variables = variablesIn(loader.project, sources, entry.origin.variables)
  return mergeFiles(
    loader,
    files,
    { file, folder, variables, envFiles: [...entry.origin.envFiles, sources] },
    parents,
  )
}

/** A service keeps its key `extends` if that refers to a file outside the project. */
function extended(
  loader: Loader,
  service: Tree,
  siblings: ReadonlyMap<string, Tree>,
  chain: readonly string[],
): Tree {
  const parent = at(service, "extends")
  if (!parent || service.kind !== "mapping") return service
  const [name, path] =
    parent.kind === "text" ? [textIn(parent)] : [textAt(parent, "service"), at(parent, "file")]
  const file = path ? fileAt(loader, path) : parent.origin.file
  if (!file) return service
  const link = `${name} in ${file}`
  if (chain.includes(link)) wrong(parent, `${link} extends itself through this key; remove the key`)
  const origin = { ...parent.origin, file, folder: posix.dirname(file) }
  const services = path ? new Map(open(loader, origin).flatMap((one) => [...servicesIn(one)])) : siblings
  const base = services.get(name ?? "") ?? wrong(parent, `there is no service ${link}; name one that exists`)
  const entries = new Map([...service.entries].filter(([key]) => key !== "extends"))
  const merged = merge(extended(loader, base, services, [...chain, link]), {
    ...service,
    entries,
    replaces: false,
  })
  return { ...merged, origin: service.origin, replaces: service.replaces }
}

/** Undefined for a file that is remote or outside the project, or whose path has an unset variable. */
function fileAt(loader: Loader, reference: Tree): string | undefined {
  const file = pathIn(reference)
  if (isRemote(textIn(reference)) || leavesProject(file) || file.includes("${")) return undefined
  return loader.project.files.includes(file)
    ? file
    : wrong(reference, `${file} is missing or ignored by git; commit it`)
}

function open(loader: Loader, origin: Origin): readonly Tree[] {
  const text = readCommitted(loader.project, origin.file)
  if (text === undefined)
    throw new Mistake(
      `${origin.file} is missing, ignored by git or larger than 1 MB; commit a Compose file there`,
    )
  if (loader.opened.push(origin.file) > maxOpened)
    throw new Mistake(`${loader.root.file} includes or extends files more than ${maxOpened} times; use fewer`)
  return parseTrees(text, origin)
}

const isVersion1 = (document: Tree): boolean =>
  entriesOf(document).every(
    ([key, value]) => !sections.test(key) && (key.startsWith("x-") || value.kind === "mapping"),
  )

function servicesIn(document: Tree): Map<string, Tree> {
  const services = isVersion1(document)
    ? entriesOf(document).filter(([key]) => !key.startsWith("x-"))
    : [...mappingOf(at(document, "services"))]
  return new Map(services.map(([name, service]) => [name, inLongForm(service)]))
}

const empty = (): Merged => ({ services: new Map(), sections: new Map() })

function add(all: Merged, more: Merged): void {
  for (const [name, service] of more.services) all.services.set(name, merge(all.services.get(name), service))
  for (const [key, section] of more.sections)
    all.sections.set(key, merge(all.sections.get(key), section, key))
}
