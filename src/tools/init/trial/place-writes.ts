import { posix } from "node:path"
import { folderByName } from "../../../agent/diagnosis/folder-kinds.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { databaseFolder, isPlaceholder, withFolder, withLinkedFile } from "../folders.ts"
import type { Guess } from "../guess.ts"
import { databaseName, type Write } from "./run-report.ts"

/** The files of the commit, and those of the built release. */
export type Files = { readonly committed: readonly string[]; readonly built: readonly string[] }

const workFolder = "work-data"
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

/** A file which shows that the start command installs packages or builds bundles. */
export function builtAtStart(
  { writable = [], data = [] }: Guess,
  writes: readonly Write[],
): string | undefined {
  const bundles = writes
    .filter(({ place, by, path }) => place === "release" && by === "instance" && isBundle(path))
    .map(({ path }) => path)
    .filter((path) => !isWithin(path, [...writable, ...data]) && !folderByName(path.split("/").slice(0, -1)))
  // Middleware may compile a style sheet on request.
  return bundles.find((path) => !/\.(css|map)$/.test(path))
}

/**
 * Gives each write a place. Only what is named like a cache or a log, or regenerates build output, is discarded.
 * A committed file stays read-only unless it holds data, since later commits must be able to change it.
 */
export const placeWrites = (found: Guess, writes: readonly Write[], files: Files): Guess =>
  writes
    .filter(({ path }) => !optional.test(path))
    // The other files in a bundle's folder are build output too.
    .toSorted((a, b) => Number(isBundle(b.path)) - Number(isBundle(a.path)))
    .reduce(
      (result, write) =>
        write.place === "home" ? placeInHome(result, write) : placeInRelease(result, write, files),
      found,
    )

/** For an application that does not work with the result of `placeWrites`, in the order of preference. */
export function otherPlacements(found: Guess, writes: readonly Write[], files: Files): readonly Guess[] {
  const placed = placeWrites(found, writes, files)
  const inRelease = writes.filter(({ place, path }) => place === "release" && !optional.test(path))
  const holdsDatabase = ({ path, isFolder }: Write): boolean =>
    files.built.some(
      (file) => databaseName.test(file) && isWithin(file, [isFolder ? path : posix.dirname(path)]),
    )
  const refused = inRelease.filter(
    (write) =>
      !holdsDatabase(write) &&
      !isWithin(write.path, [...(placed.data ?? []), ...(placed.writable ?? [])]) &&
      placeInRelease(found, write, files) === found,
  )
  const nested = writes.filter(
    ({ place, path, isFolder }) => place === "home" || isFolder || path.includes("/"),
  )
  const canMove =
    nested.length < writes.length &&
    [found.release, found.folder, found.processes?.[0]].every((part) => part === undefined)
  const links = (placed.afterBuild ?? []).flatMap(
    (step) => new RegExp(`ln -sf \\S*(${linkedData}/[\\w.-]+) \\S+$`).exec(step)?.[1] ?? [],
  )
  // An application that lists a folder may fail on a link whose file does not exist yet.
  const created = {
    ...placed,
    afterBuild: [...(placed.afterBuild ?? []), `mkdir -p ${linkedData} && touch ${links.join(" ")}`],
  }
  return [
    ...(links.length > 0 ? [created] : []),
    ...(refused.length > 0 ? [refused.reduce(withPrivateCopy, placed)] : []),
    ...(canMove ? [inWorkFolder(placeWrites(found, nested, files))] : []),
  ]
}

function withPrivateCopy(found: Guess, { path, isFolder }: Write): Guess {
  const folder = isFolder ? path : posix.dirname(path)
  const notes = [
    ...found.notes,
    `it changes ${path} at run time; that is discarded with the instance, so commit any change that must last`,
  ]
  return {
    ...(folder === "."
      ? withLinkedFile(found, "writable", linkedScratch, path, true)
      : withFolder(found, "writable", folder)),
    notes,
  }
}

/** Runs it in a data folder with links to the release's files, for an application that writes into its top folder. */
const inWorkFolder = (found: Guess): Guess => ({
  ...withFolder(found, "data", workFolder),
  start: `find ${workFolder}/ -maxdepth 1 -type l -delete; ln -s "$PWD"/* ${workFolder}/ 2>/dev/null; cd ${workFolder}; ${found.start}`,
  singleton: { scope: "region", because: "it keeps its state in its top folder" },
  notes: [
    ...found.notes,
    `it runs in the data folder ${workFolder}; a file that it has replaced there hides that file of later commits`,
  ],
})

/** HOME is discarded with the instance. Its new value is the folder's real path, which outlives the instance. */
function placeInHome(found: Guess, { path, isDatabase }: Write): Guess {
  const isHidden = path.startsWith(".")
  const isState = isHidden && (isDatabase || (path.includes("/") && !toolState.test(path)))
  if (!isState || found.exports?.HOME !== undefined) return found
  return {
    ...withFolder(found, "data", homeFolder),
    exports: { ...found.exports, HOME: `"$(readlink -f ${homeFolder})"` },
  }
}

function placeInRelease(found: Guess, { path, isFolder, isDatabase }: Write, files: Files): Guess {
  const isPrecious = isDatabase || uploads.test(path)
  if (isWithin(path, found.data ?? []) || (!isPrecious && isWithin(path, found.writable ?? []))) return found
  const names = path.split("/").slice(0, isFolder ? undefined : -1)
  const folders = names.map((_, at) => names.slice(0, at + 1).join("/"))
  const contentOf = (folder: string, all: readonly string[]): readonly string[] =>
    all.filter((file) => file.startsWith(`${folder}/`) && !isPlaceholder(file))
  const named = folderByName(names)
  if (named?.kind === "writable" && !isPrecious) return withFolder(found, "writable", named.folder)
  const empty = folders.find((folder) => contentOf(folder, files.built).length === 0)
  const [top] = folders
  const isBuildOutput = top !== undefined && top !== empty && contentOf(top, files.committed).length === 0
  if (isBuildOutput && !isPrecious && !named)
    return withFolder(found, "writable", empty ?? posix.join(...names))
  const isCompiled = isBundle(path) && !isPrecious && !named
  if (empty !== undefined) return withFolder(found, isCompiled ? "writable" : "data", empty)
  if (named && !isDatabase && !contentOf(named.folder, files.built).some((file) => code.test(file)))
    return withFolder(found, "data", named.folder)
  if (isFolder) return found
  const exists = files.built.includes(path)
  if (exists && !isDatabase && !dataFile.test(path)) return found
  if (scratchFile.test(path) || isCompiled)
    return withLinkedFile(found, "writable", linkedScratch, path, exists)
  return withLinkedFile(found, "data", isDatabase ? databaseFolder : linkedData, path, exists)
}

/** SQLite, and files that are appended to or written once. */
const sharable =
  /\.(sqlite3?|db3?|log|pid|pem|key|crt|png|jpe?g|webp|gif)$|(^|\/)\.(htaccess|gitignore|(git)?keep)$|sqlite|cache|session|secret|upload|attachment/i

/** A file with the application's own state. Each process would keep a copy in memory, and overwrite the others'. */
export const singleWriterFile = (dataFiles: readonly string[]): string | undefined =>
  dataFiles.find((path) => !sharable.test(path))
