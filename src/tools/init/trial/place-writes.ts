import { posix } from "node:path"
import { folderByName } from "../../../agent/diagnosis/folder-kinds.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { databaseFolder, isPlaceholder, withFolder, withLinkedFile } from "../folders.ts"
import { type Plan, union } from "../plan.ts"
import { databaseName, type Write } from "./run-report.ts"

/** The files of the commit, and those of the built release. */
export type Files = { readonly committed: readonly string[]; readonly built: readonly string[] }

const homeFolder = "home-data"
const linkedData = "file-data"
const linkedScratch = "scratch"

/** Python does without its caches, and packages only test whether their folders are writable. */
const optional = /(^|\/)(__pycache__(\/|$)|\.packages\/)/
/** A .mo file is a compiled translation. */
const scratchFile = /\.(log(\.\d+)?|pid|sock|lock|tmp|mo)$/i
const dataFile = /(^|\/)(db|data|database|store)\.\w+$/i
const code = /\.([cm]?[jt]sx?|py|rb|php|go|java|pl|sql|prisma)$/
const uploads = /(^|\/)(uploads?|attachments)(\/|$)/i
/** Caches, and the state of update checks and telemetry. */
const toolState =
  /^\.(cache|npm|yarn|pnpm-store|bun|bundle|java|m2|gradle|pki|matplotlib|local\/state|config\/(configstore|astro|matplotlib|[\w-]+-nodejs))(\/|$)/

const isBundle = (path: string): boolean =>
  /\.([cm]?js|css|map)$|(^|\/)node_modules\//.test(path) && !uploads.test(path)

/**
 * Gives each write a place. Only what is named like a cache or a log, or regenerates build output, is discarded.
 * A committed file is not kept unless it holds data, since later commits must be able to change it.
 */
export const placeWrites = (plan: Plan, writes: readonly Write[], files: Files): Plan =>
  writes
    .filter(({ path }) => !optional.test(path))
    // The other files in a bundle's folder are build output too.
    .toSorted((a, b) => Number(isBundle(b.path)) - Number(isBundle(a.path)))
    .reduce((result, write) => placers[write.place](result, write, files), plan)

const placers = { home: placeInHome, release: placeInRelease, layer: placeInLayer } as const

/** Never for the folder of a database, whose changes must not be discarded. */
function withPrivateCopy(plan: Plan, path: string, { built }: Files): Plan {
  const folder = posix.dirname(path)
  const note = `it changes ${path} at run time; that is discarded with the instance, so commit any change that must last`
  const isLinked = folder === "." || built.some((file) => databaseName.test(file) && isWithin(file, [folder]))
  const placed = isLinked
    ? withLinkedFile(plan, "writable", linkedScratch, path, true)
    : withFolder(plan, "writable", folder)
  return { ...placed, notes: union(plan.notes, [note]) }
}

/** The engine's list of changes has already been divided into data and the rest, which is `/`. */
function placeInLayer(plan: Plan, { path, isFolder }: Write): Plan {
  if (path === "/") return { ...plan, writable: union(plan.writable, [path]) }
  return isFolder
    ? { ...plan, data: union(plan.data, [path]) }
    : { ...plan, dataFiles: union(plan.dataFiles, [path]) }
}

/** HOME is discarded with the instance. Its new value is the folder's real path, which outlives the instance. */
function placeInHome(plan: Plan, { path, isDatabase }: Write): Plan {
  const isHidden = path.startsWith(".")
  const isState = isHidden && (isDatabase || (path.includes("/") && !toolState.test(path)))
  if (!isState || plan.exports?.HOME !== undefined) return plan
  return {
    ...withFolder(plan, "data", homeFolder),
    exports: { ...plan.exports, HOME: `"$(readlink -f ${homeFolder})"` },
  }
}

function placeInRelease(plan: Plan, { path, isFolder, isDatabase }: Write, files: Files): Plan {
  const isPrecious = isDatabase || uploads.test(path)
  if (isWithin(path, plan.data ?? []) || (!isPrecious && isWithin(path, plan.writable ?? []))) return plan
  const names = path.split("/").slice(0, isFolder ? undefined : -1)
  const folders = names.map((_, at) => names.slice(0, at + 1).join("/"))
  const contentOf = (folder: string, all: readonly string[]): readonly string[] =>
    all.filter((file) => file.startsWith(`${folder}/`) && !isPlaceholder(file))
  const named = folderByName(names)
  if (named?.kind === "writable" && !isPrecious) return withFolder(plan, "writable", named.folder)
  const empty = folders.find((folder) => contentOf(folder, files.built).length === 0)
  const [top] = folders
  const isBuildOutput = top !== undefined && top !== empty && contentOf(top, files.committed).length === 0
  if (isBuildOutput && !isPrecious && !named)
    return withFolder(plan, "writable", empty ?? posix.join(...names))
  const isCompiled = isBundle(path) && !isPrecious && !named
  if (empty !== undefined) return withFolder(plan, isCompiled ? "writable" : "data", empty)
  if (named && !isDatabase && !contentOf(named.folder, files.built).some((file) => code.test(file)))
    return withFolder(plan, "data", named.folder)
  if (isFolder) return plan
  const exists = files.built.includes(path)
  if (exists && !isDatabase && !dataFile.test(path)) return withPrivateCopy(plan, path, files)
  if (scratchFile.test(path) || isCompiled)
    return withLinkedFile(plan, "writable", linkedScratch, path, exists)
  return withLinkedFile(plan, "data", isDatabase ? databaseFolder : linkedData, path, exists)
}

/** SQLite, and files that are appended to or written once. */
const sharable =
  /\.(sqlite3?|db3?|log|pid|pem|key|crt|png|jpe?g|webp|gif)$|(^|\/)\.(htaccess|gitignore|(git)?keep)$|sqlite|cache|session|secret|upload|attachment/i

/** A file with the application's own state. Each process would keep a copy in memory, and overwrite the others'. */
export const singleWriterFile = (dataFiles: readonly string[]): string | undefined =>
  dataFiles.find((path) => !sharable.test(path))
