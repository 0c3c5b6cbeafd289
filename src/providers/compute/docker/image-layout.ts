import { posix } from "node:path"
import type { Digest } from "../../../core/model/ids.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import type { Containers, ImageContents, ImageSettings } from "../../../ports/containers.ts"

/** The settings of an ordinary image, and the facts about its files that a container depends on. */
export type ImageLayout = ImageSettings & {
  /** Undefined if /etc/passwd lacks the user's name. */
  readonly uid: number | undefined
  readonly home: string
  /** Folders of the image that programs usually write to. They hold no code. */
  readonly runtimeFolders: readonly string[]
  /** Usual cache folders that the image lacks, below a folder that stays read-only. */
  readonly missingCaches: readonly string[]
  /** Whether ENTRYPOINT runs any command that it is given, like `docker-entrypoint.sh`. */
  readonly hasWrapper: boolean
}

const systemFolders = [
  "/tmp",
  "/run",
  "/var/run",
  "/var/lock",
  "/var/tmp",
  "/var/log",
  "/var/cache",
  "/var/lib/nginx",
  "/var/lib/apache2",
  "/var/lib/php/sessions",
]

/** Below the working folder: of Rails, Apache, Tomcat, Next.js, Laravel and Symfony. */
const frameworkFolders = [
  "tmp",
  "log",
  "logs",
  "temp",
  "work/Catalina",
  ".next/cache",
  "storage/framework",
  "storage/logs",
  "bootstrap/cache",
  "var/cache",
  "var/log",
]

/** Folders that are written at run time if the image has another one. */
const impliedFolders = [
  { by: "/etc/nginx/templates", folder: "/etc/nginx/conf.d" },
  { by: "/usr/local/tomcat/conf", folder: "/usr/local/tomcat/work" },
]

const maxLayouts = 200

/** Reads each image once. */
export function imageLayouts(
  containers: Pick<Containers, "examine">,
): (image: Digest, signal: AbortSignal) => Promise<ImageLayout> {
  const known = new Map<Digest, Promise<ImageLayout>>()
  return (image, signal) => {
    const layout = known.get(image) ?? containers.examine(image, layoutOf, signal)
    if (known.size >= maxLayouts) known.clear()
    known.set(image, layout)
    layout.catch(() => known.delete(image))
    return layout
  }
}

export async function layoutOf(image: ImageContents): Promise<ImageLayout> {
  const { settings, kindOf } = image
  const isFolder = async (path: string): Promise<boolean> => (await kindOf(path)) === "folder"
  const account = accountOf(settings.user, (await image.read("/etc/passwd")) ?? "")
  const home = await homeOf(image, settings.env.HOME ?? account.home)
  const inWorkingFolder = (path: string): string => posix.join(settings.workingFolder, path)
  const implied = await filter(impliedFolders, ({ by }) => isFolder(by))
  const candidates = [
    ...systemFolders,
    ...frameworkFolders.map(inWorkingFolder),
    ...implied.map(({ folder }) => folder),
    ...(home.isWritable ? [home.path] : []),
  ]
  const caches = [
    ...(home.isWritable ? [] : [".cache", ".npm"].map((name) => posix.join(home.path, name))),
    ...((await isFolder(inWorkingFolder(".next"))) ? [inWorkingFolder(".next/cache")] : []),
  ]
  const runtimeFolders = await filter([...new Set([...candidates, ...caches])], isFolder)
  return {
    ...settings,
    uid: account.uid,
    home: home.path,
    runtimeFolders,
    missingCaches: await filter(caches, async (path) => (await kindOf(path)) === undefined),
    hasWrapper: settings.entrypoint.length > 0 && (await isProgram(image, settings.cmd[0])),
  }
}

/** `user` is a name or an id, with an optional group. */
function accountOf(
  user: string,
  passwd: string,
): { readonly uid?: number; readonly home?: string | undefined } {
  const [name = ""] = user.split(":")
  const entries = passwd.split("\n").map((line) => line.split(":"))
  const [, , id = name === "root" ? "0" : name, , , home] =
    entries.find(([login, , uid]) => login === name || uid === name) ?? []
  return /^\d+$/.test(id) ? { uid: Number(id), home } : {}
}

/** A home folder with the application or its packages in it stays read-only. */
async function homeOf(
  { settings, kindOf }: ImageContents,
  given: string | undefined,
): Promise<{ readonly path: string; readonly isWritable: boolean }> {
  const path = posix.resolve("/", given ?? "")
  if (path === "/" || (await kindOf(path)) === undefined) return { path: "/tmp", isWritable: true }
  const { workingFolder, env, entrypoint, cmd } = settings
  const code = [
    workingFolder,
    ...[env.PATH ?? "", ...entrypoint, ...cmd].flatMap((text) => text.split(/[\s:]/)),
  ]
  const hasCode =
    !/^\/(root|tmp|home\/[^/]+)$/.test(path) ||
    code.some((place) => isWithin(place, [path])) ||
    (await kindOf(posix.join(path, ".local/lib"))) !== undefined
  return { path, isWritable: !hasCode || path === "/tmp" }
}

async function isProgram({ settings, kindOf }: ImageContents, name: string | undefined): Promise<boolean> {
  if (!name || name.startsWith("-")) return false
  const folders = name.includes("/")
    ? ["."]
    : (settings.env.PATH ?? "/usr/local/bin:/usr/bin:/bin").split(":")
  for (const folder of folders) {
    const kind = await kindOf(posix.resolve(settings.workingFolder, folder, name))
    if (kind === "program" || kind === "link") return true
  }
  return false
}

/** One at a time, because an engine locks the container for each request. */
async function filter<T>(all: readonly T[], test: (one: T) => Promise<boolean>): Promise<readonly T[]> {
  const passed: T[] = []
  for (const one of all) if (await test(one)) passed.push(one)
  return passed
}
