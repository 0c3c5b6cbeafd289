import { posix } from "node:path"
import { dataFolderName, temporaryFolders } from "../../../core/model/data-folder.ts"
import type { RunPolicy } from "../../../core/model/policy.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { type OrdinaryContainer, portInside } from "../../../ports/containers.ts"
import { literalWordsOf, wordsOf } from "../container-command.ts"
import type { ImageLayout } from "./image-layout.ts"

/** How an ordinary image runs under a policy. Folders are absolute, or relative as in immunity.yaml. */
export type ImagePlan = Pick<ImageLayout, "uid" | "home"> & {
  readonly command: readonly string[]
  readonly port: number
  readonly ordinary: OrdinaryContainer
  readonly data: readonly string[]
  /** The folders of `data` that only VOLUME names. */
  readonly volumes: readonly string[]
  readonly writable: readonly string[]
}

/** Holds a data folder for each data file. */
export const dataFileMounts = "/.immunity-data"
const usualHttpPorts = [80, 8_080, 3_000, 8_000, 5_000]

export function planOf(image: ImageLayout, run: RunPolicy): ImagePlan {
  const absolute = (folder: string): string => posix.resolve(image.workingFolder, folder)
  const { data = [], writable = [] } = run
  const [dataPaths, writablePaths] = [data.map(absolute), writable.map(absolute)]
  const listed = [...dataPaths, ...writablePaths]
  // The engine would mount an empty volume of its own over each of these, also inside another mount.
  const declared = image.volumes.filter((path) => !listed.includes(path))
  const volumes = declared.filter((path) => !isWithin(path, [...temporaryFolders, ...writablePaths]))
  const isFree = (path: string): boolean => !isWithin(path, [...listed, ...volumes])
  const { privateLayer, dataFiles = [] } = run
  const links = [...new Set(dataFiles.map(absolute))]
    .filter((file) => !isWithin(file, [...dataPaths, ...volumes]))
    .map((at) => ({
      at,
      to: posix.join(dataFileMounts, dataFolderName(at), posix.basename(run.storedAs?.[at] ?? at)),
    }))
  // The engine's list of changes omits volumes, so a database in the home folder would be missed.
  const usual = privateLayer
    ? { folders: [], caches: image.runtimeFolders.includes("/tmp") ? [] : ["/tmp"] }
    : { folders: image.runtimeFolders, caches: image.missingCaches }
  const scratch = [...usual.folders.filter(isFree), ...declared.filter((path) => !volumes.includes(path))]
  const port = portOf(image, run.env.PORT)
  return {
    uid: image.uid,
    home: image.home,
    command: commandOf(image, run.start, port),
    port,
    ordinary: {
      user: image.user,
      isRoot: image.uid === 0,
      scratch: [...new Set(scratch)],
      caches: usual.caches.filter((path) => isFree(path) && !isWithin(path, scratch)),
      ...(privateLayer && { layer: { links } }),
    },
    data: [...data, ...volumes],
    volumes,
    writable: writable.filter((_, i) => writablePaths.indexOf(writablePaths[i] ?? "") === i),
  }
}

function portOf({ ports, env }: ImageLayout, chosen: string | undefined): number {
  if (chosen !== undefined) return Number(chosen)
  const own = /^[1-9]\d{0,4}$/.test(env.PORT ?? "") ? Number(env.PORT) : undefined
  if (ports.length === 0) return own ?? portInside
  const unprivileged = ports.filter((port) => port > 1_023)
  return (
    [own, ...usualHttpPorts].find((port) => port !== undefined && ports.includes(port)) ??
    Math.min(...(unprivileged.length > 0 ? unprivileged : ports))
  )
}

function commandOf(
  { entrypoint, cmd, hasWrapper }: ImageLayout,
  start: string,
  port: number,
): readonly string[] {
  if (start !== "") {
    const { words, isWhole } = literalWordsOf(start, port)
    const needsWrapper = hasWrapper && !entrypoint.every((word, i) => word === words[i])
    return [...(needsWrapper ? entrypoint : []), ...(isWhole ? words : wordsOf(start, port))]
  }
  if (entrypoint.length + cmd.length > 0) return [...entrypoint, ...cmd]
  throw new Error("the image has neither CMD nor ENTRYPOINT; add one to the Dockerfile, or set start")
}
