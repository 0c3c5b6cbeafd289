import { spawn } from "node:child_process"
import { once } from "node:events"
import { readdir, readFile, realpath } from "node:fs/promises"
import { join, posix, relative } from "node:path"
import { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import { type IgnoreRules, parseDockerignore } from "./dockerignore.ts"

/** They are written after the trial of `init`, and would keep every layer after `COPY . .` from being reused. */
const ownFile = /(^|\/)(immunity\.yaml|\.immunity\.schema\.json)$/

/** The paths that `docker build` would send, without Immunity's own files unless the Dockerfile names one. */
export async function contextPaths(
  folder: string,
  dockerfile: string,
  isPodman: boolean,
): Promise<readonly string[]> {
  const paths = await pathsForDocker(folder, dockerfile, isPodman)
  const isWanted = /immunity\.(yaml|schema)/.test(await readFile(join(folder, dockerfile), "utf8"))
  return isWanted ? paths : paths.filter((path) => !ownFile.test(path))
}

/** Docker leaves `.dockerignore` to its client. */
async function pathsForDocker(
  folder: string,
  dockerfile: string,
  isPodman: boolean,
): Promise<readonly string[]> {
  const root = await realpath(folder)
  const candidates = isPodman
    ? [`${dockerfile}.dockerignore`, `${dockerfile}.containerignore`, ".containerignore", ".dockerignore"]
    : [`${dockerfile}.dockerignore`, ".dockerignore"]
  for (const name of candidates) {
    const file = await realpath(join(root, name)).catch(() => undefined)
    if (file === undefined) continue
    if (!file.startsWith(`${root}/`))
      throw new Error(`${name} is a link to a file outside the build context; replace it with a copy`)
    const paths = await pathsBelow(root, "", parseDockerignore(await readFile(file, "utf8"), name))
    // The engine needs these even if they are ignored, and then hides them from COPY.
    return [...new Set([...paths, ...[dockerfile, name, relative(root, file)].map(posix.normalize)])]
  }
  return pathsBelow(root, "", undefined)
}

async function pathsBelow(
  root: string,
  folder: string,
  rules: IgnoreRules | undefined,
): Promise<readonly string[]> {
  const entries = await readdir(join(root, folder), { withFileTypes: true })
  const paths: (readonly string[])[] = []
  for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const path = posix.join(folder, entry.name)
    const isIgnored = rules?.ignores(path) ?? false
    const inside =
      entry.isDirectory() && (!isIgnored || rules?.hasExceptions) ? await pathsBelow(root, path, rules) : []
    if (!isIgnored || inside.length > 0) paths.push([path], inside)
  }
  return paths.flat()
}

/** A tar in which all files belong to root and have one date. The stream fails if a file cannot be read. */
export function packContext(folder: string, paths: readonly string[], epochSeconds: number): Readable {
  async function* chunks(): AsyncGenerator<Buffer> {
    const tar = spawn("tar", [
      ...["-c", `--mtime=@${epochSeconds}`, "--numeric-owner", "--owner=0", "--group=0"],
      ...["-C", folder, "--no-recursion", "--no-unquote", "--null", "--files-from=-"],
    ])
    try {
      await once(tar, "spawn")
      const ended = Promise.all([once(tar, "exit"), text(tar.stderr)])
      tar.stdin.on("error", () => undefined).end(["", ...paths].map((path) => `./${path}\0`).join(""))
      yield* tar.stdout
      const [[code], errors] = await ended
      // 1 means that a file has changed meanwhile, for which a new hard link is enough.
      if (code !== 0 && code !== 1)
        throw new Error(`the build context could not be read: ${errors.split("\n")[0]}`)
    } finally {
      tar.kill("SIGKILL")
    }
  }
  return Readable.from(chunks(), { objectMode: false })
}
