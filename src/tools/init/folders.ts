import { posix } from "node:path"
import type { FolderKind } from "../../agent/diagnosis/folder-kinds.ts"
import { shellQuoted } from "../../core/model/shell.ts"
import { isWithin } from "../../lib/file-trees.ts"
import type { Guess } from "./guess.ts"
import type { Project } from "./project.ts"

export const databaseFolder = "sqlite-data"

/** Files that only keep a folder in git. */
export const isPlaceholder = (path: string): boolean =>
  /(^|\/)(\.(git)?keep|\.gitignore|\.htaccess|README(\.\w+)?)$/i.test(path)

/** Adds a folder. Where the two kinds would overlap, the outer folder becomes data, so that nothing is lost. */
export function withFolder(found: Guess, kind: FolderKind, folder: string): Guess {
  const add = (key: FolderKind): readonly string[] => [
    ...(found[key] ?? []),
    ...(key === kind ? [folder] : []),
  ]
  const around = add("writable").filter((outer) => add("data").some((inner) => isWithin(inner, [outer])))
  const data = outermost([...add("data"), ...around])
  return { ...found, data, writable: outermost(add("writable")).filter((inner) => !isWithin(inner, data)) }
}

const outermost = (folders: readonly string[]): readonly string[] =>
  [...new Set(folders)].filter((folder, _, all) => !all.some((other) => folder.startsWith(`${other}/`)))

/**
 * Replaces a file with a link into a folder, for a file that lies among code. SQLite resolves the link, so its
 * journal and WAL files are created in that folder too.
 */
export function withLinkedFile(
  found: Guess,
  kind: FolderKind,
  folder: string,
  file: string,
  exists = false,
): Guess {
  if (found.afterBuild?.some((step) => step.endsWith(` ${word(file)}`))) return found
  const parent = posix.dirname(file)
  const name = found.afterBuild?.some((step) => step.includes(`${folder}/${posix.basename(file)} `))
    ? file.replaceAll("/", "__")
    : posix.basename(file)
  const [from, to] = [word(file), `${folder}/${name}`]
  const before = exists
    ? `mkdir -p ${folder} && mv ${from} ${word(to)} && `
    : parent === "."
      ? ""
      : `mkdir -p ${word(parent)} && `
  const step = `${before}ln -sf ${word(posix.relative(parent, to))} ${from}`
  return { ...withFolder(found, kind, folder), afterBuild: [...(found.afterBuild ?? []), step] }
}

const word = (path: string): string => (/^[\w.][\w./-]*$/.test(path) ? path : shellQuoted(`./${path}`))

const uploads = /^([\w-]+\/){0,2}(uploads?|media|attachments|storage|data)$/

/** No trial run uploads a file, but projects ignore or reserve the folder for them. */
export function withUploadFolders(found: Guess, project: Project): Guess {
  const ignored = (project.read(".gitignore") ?? "")
    .split(/\r?\n/)
    .map((line) => line.trim().replace(/^\/|\/\*{0,2}$/g, ""))
  const reserved = project.files.filter(isPlaceholder).map((file) => posix.dirname(file))
  return (
    [...ignored, ...reserved]
      .filter((folder) => uploads.test(folder) && !isWithin(folder, found.writable ?? []))
      .filter((folder) => project.files.every((file) => !isWithin(file, [folder]) || isPlaceholder(file)))
      .filter(
        (folder) =>
          ![...(found.writable ?? []), ...(found.data ?? [])].some((inner) => isWithin(inner, [folder])),
      )
      // A build may produce an ignored folder with one of the general names.
      .filter(
        (folder) =>
          found.build === undefined || reserved.includes(folder) || /upload|attachment/.test(folder),
      )
      .reduce((result, folder) => withFolder(result, "data", folder), found)
  )
}
