import { posix } from "node:path"
import type { FolderKind } from "../../agent/diagnosis/folder-kinds.ts"
import { isWithin } from "../../lib/file-trees.ts"
import type { Plan } from "./plan.ts"
import type { Project } from "./project.ts"
import { isSource } from "./source.ts"
import { attributed, sourceOfValue } from "./sources.ts"
import { databaseName } from "./trial/run-report.ts"

export const databaseFolder = "sqlite-data"

/** Files that only keep a folder in git. */
export const isPlaceholder = (path: string): boolean =>
  /(^|\/)(\.(git)?keep|\.gitignore|\.htaccess|README(\.\w+)?)$/i.test(path)

/** Adds a folder. Where the two kinds would overlap, the outer folder becomes data, so that nothing is lost. */
export function withFolder(plan: Plan, kind: FolderKind, folder: string): Plan {
  const add = (key: FolderKind): readonly string[] => [
    ...(plan[key] ?? []),
    ...(key === kind ? [folder] : []),
  ]
  const around = add("writable").filter((outer) => add("data").some((inner) => isWithin(inner, [outer])))
  const data = outermost([...add("data"), ...around])
  return { ...plan, data, writable: outermost(add("writable")).filter((inner) => !isWithin(inner, data)) }
}

const outermost = (folders: readonly string[]): readonly string[] =>
  [...new Set(folders)].filter((folder, _, all) => !all.some((other) => folder.startsWith(`${other}/`)))

/**
 * Replaces a file with a link into a folder, for a file that lies among code. SQLite resolves the link, so its
 * journal and WAL files are created in that folder too.
 */
export function withLinkedFile(
  plan: Plan,
  kind: FolderKind,
  folder: string,
  file: string,
  exists = false,
): Plan {
  const links = linksOf(plan)
  if (links.some((link) => link.file === file)) return plan
  const usual = `${folder}/${posix.basename(file)}`
  const target = links.some((link) => link.target === usual)
    ? `${folder}/${file.replaceAll("/", "__")}`
    : usual
  return {
    ...withFolder(plan, kind, folder),
    afterBuild: [...(plan.afterBuild ?? []), { link: { file, target, exists } }],
  }
}

/** The paths are relative to the root. */
const linksOf = ({ afterBuild = [] }: Plan): readonly Readonly<Record<"file" | "target", string>>[] =>
  afterBuild.flatMap(({ folder = ".", ...step }) =>
    "link" in step
      ? { file: posix.join(folder, step.link.file), target: posix.join(folder, step.link.target) }
      : [],
  )

export const uploads = /^([\w-]+\/){0,2}(uploads?|media|attachments|storage|data)$/

const forUploads = /(^|\/)(uploads?|attachments)$/

/** A folder that is named for uploads may have committed samples, but no code. Any other has only placeholders. */
export const holdsOnlyUploads = ({ files }: Project, folder: string): boolean =>
  files.every(
    (file) =>
      !isWithin(file, [folder]) ||
      isPlaceholder(file) ||
      (forUploads.test(folder) && !isSource(file) && !/\.(html?|vue|css|java|kt|cs)$/.test(file)),
  )

/** No trial run uploads a file, but projects ignore or reserve the folder for them. */
export function withUploadFolders(plan: Plan, project: Project): Plan {
  const ignored = (project.read(".gitignore") ?? "")
    .split(/\r?\n/)
    .map((line) => line.trim().replace(/^\/|\/\*{0,2}$/g, ""))
  const reserved = project.files
    .filter((file) => isPlaceholder(file) || forUploads.test(posix.dirname(file)))
    .map((file) => posix.dirname(file))
  const kept = [...new Set([...ignored, ...reserved])]
    .filter((folder) => uploads.test(folder) && !isWithin(folder, plan.writable ?? []))
    .filter((folder) => holdsOnlyUploads(project, folder))
    .filter(
      (folder) =>
        ![...(plan.writable ?? []), ...(plan.data ?? [])].some((inner) => isWithin(inner, [folder])),
    )
    .reduce((result, folder) => withFolder(result, "data", folder), plan)
  return attributed(plan, kept, reservedByGit)
}

/** The source of the folders that are only guessed to hold users' files. */
export const reservedByGit = "a folder that git ignores or reserves"

/** A guessed folder that the build fills is no data: it would hide the files of later releases. */
export const withoutBuiltFolders = (plan: Plan, built: readonly string[]): Plan => ({
  ...plan,
  data: plan.data?.filter(
    (folder) =>
      sourceOfValue(plan, `data.${folder}`) !== reservedByGit ||
      /upload|attachment/.test(folder) ||
      !built.some(
        (file) => file.startsWith(`${folder}/`) && !isPlaceholder(file) && !databaseName.test(file),
      ),
  ),
})
