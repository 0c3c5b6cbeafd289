import { execFile } from "node:child_process"
import { mkdir, mkdtemp, readdir, rename, rm } from "node:fs/promises"
import { join } from "node:path"
import { promisify } from "node:util"
import maxSatisfying from "semver/ranges/max-satisfying.js"
import { readJson } from "../../lib/atomic-file.ts"
import { errorText } from "../../lib/error-text.ts"
import { KeyedQueue } from "../../lib/serial-queue.ts"

/** `folder` has the package and its programs in node_modules. */
export type StoredManager = { readonly version: string; readonly folder: string }

const fetchTimeoutMs = 3 * 60_000

/** The versions of pnpm and Yarn that an agent has fetched. Builds get copies, so they cannot change them. */
export class ManagerStore {
  readonly #dir: string
  readonly #path: string
  readonly #queue = new KeyedQueue()

  /** `path` is a PATH with npm, whose settings on this server choose the registry. */
  constructor(dir: string, path: string) {
    this.#dir = dir
    this.#path = path
  }

  /** The highest stored version in the range; one is fetched if there is none. Throws with npm's reason. */
  get(name: string, range: string, signal: AbortSignal): Promise<StoredManager> {
    const versions = join(this.#dir, name)
    return this.#queue.run(name, async () => {
      await mkdir(versions, { recursive: true, mode: 0o700 })
      const version =
        maxSatisfying(await readdir(versions), range) ?? (await this.#fetch(name, range, versions, signal))
      return { version, folder: join(versions, version) }
    })
  }

  async #fetch(name: string, range: string, versions: string, signal: AbortSignal): Promise<string> {
    const work = await mkdtemp(join(versions, "incoming-"))
    const folder = join(work, "package")
    const run = (program: string, args: readonly string[]) =>
      promisify(execFile)(program, args, {
        cwd: work,
        env: { ...process.env, PATH: this.#path },
        timeout: fetchTimeoutMs,
        signal,
      })
    try {
      await run("npm", [
        ...[
          "install",
          `--prefix=${folder}`,
          `--cache=${join(work, "cache")}`,
          "--no-save",
          "--ignore-scripts",
        ],
        ...["--no-audit", "--no-fund", "--fetch-retries=1", "--loglevel=error", `${name}@${range}`],
      ])
      // It names the registry, which would end up in artifacts.
      await rm(join(folder, "node_modules", ".package-lock.json"), { force: true })
      await run("chmod", ["-R", "a+rX,go-w", folder])
      const { version } = (await readJson(join(folder, "node_modules", name, "package.json"))) as {
        readonly version: string
      }
      await rename(folder, join(versions, version))
      return version
    } catch (error) {
      throw new Error(reasonOf(error))
    } finally {
      await rm(work, { recursive: true, force: true })
    }
  }
}

function reasonOf(error: unknown): string {
  const { code, killed, stderr = "" } = error as { code?: unknown; killed?: boolean; stderr?: string }
  if (code === "ENOENT") return "npm is not installed on this server"
  if (killed) return `npm did not finish within ${fetchTimeoutMs / 1_000}s`
  const line = /^npm (?:error|ERR!) (?!code|errno|syscall)(.+)/m.exec(stderr)?.[1]
  return (line ?? errorText(error)).replace(/\/\/[^/@\s]*@/g, "//").replace(/\.$/, "")
}
