import { execFile } from "node:child_process"
import { mkdir } from "node:fs/promises"
import { dirname, join } from "node:path"
import { promisify } from "node:util"
import type { AppName } from "../../core/model/ids.ts"
import { readJson, writeAtomically } from "../../lib/atomic-file.ts"
import { errorText } from "../../lib/error-text.ts"
import { KeyedQueue } from "../../lib/serial-queue.ts"
import type { BuildRuntime, NodeRuntimes, RuntimeRequest } from "../../ports/node-runtimes.ts"
import { readDeclaration } from "./declaration.ts"
import { type InstalledNode, installedNodes } from "./installed.ts"
import { type Declarations, firstSuitable, majorToFetch, requirementIn } from "./requirement.ts"

export type NodeRuntimeParts = {
  /** The agent's folder, which holds each application's default version. */
  readonly dir: string
  /** Where to look for a Node, in order of preference. A folder may contain `*`. */
  readonly folders: readonly string[]
  /** The PATH without a chosen Node. */
  readonly path: string
  /** The script that fetches a Node, and the folder in which it installs them. */
  readonly fetch: { readonly script: string; readonly into: string }
}

const fetchTimeoutMs = 10 * 60_000
/** An instance that is being restarted must not wait for a fetch that has just failed. */
const refetchAfterMs = 10 * 60_000
/** Debian 12 and Ubuntu 24.04 install Node 18 with npm, on which current frameworks fail. */
const oldestDefault = 20

const own: InstalledNode = { version: process.versions.node, folder: dirname(process.execPath) }
const majorOf = (version: string): number => Number.parseInt(version, 10)

/** Chooses the Node of a build from the commit's own files, and finds the same one again for its instances. */
export class ServerNodes implements NodeRuntimes {
  readonly #parts: NodeRuntimeParts
  readonly #queue = new KeyedQueue()
  readonly #fetchFailedAt = new Map<number, number>()

  constructor(parts: NodeRuntimeParts) {
    this.#parts = parts
  }

  async forBuild(request: RuntimeRequest, signal: AbortSignal): Promise<BuildRuntime> {
    try {
      const installed = await this.#installed()
      const usual = await this.#usualNode(request, installed)
      const required = requirementIn(await declarationsIn(request))
      if (!required) return this.#chosen(usual, "the commit names no version in .nvmrc or package.json")
      const { source, text, range } = required
      const node =
        firstSuitable([usual, ...installed], range) ??
        (await this.#fetch(majorToFetch(range), signal).then(async () =>
          firstSuitable(await this.#installed(), range),
        ))
      if (node) return this.#chosen(node, `${source} asks for ${text}`)
      const available = [...new Set(installed.map(({ version }) => version))].join(", ")
      return {
        kind: "failed",
        because: `${source} asks for Node ${text}, but this server has only ${available} and could not fetch it. Install it where all users can run it, or choose another version with NODE_VERSION in build.env`,
      }
    } catch (error) {
      return { kind: "failed", because: errorText(error) }
    }
  }

  async forRelease(version: string): Promise<{ readonly path: string; readonly warning?: string }> {
    const major = majorOf(version)
    const find = async (): Promise<InstalledNode | undefined> => {
      const installed = await this.#installed()
      return (
        installed.find((node) => node.version === version) ??
        installed.find((node) => majorOf(node.version) === major)
      )
    }
    const mayFetch = Date.now() > (this.#fetchFailedAt.get(major) ?? 0) + refetchAfterMs
    const node = (await find()) ?? (mayFetch ? await this.#fetch(major).then(find) : undefined)
    if (node) return { path: await this.#pathWith(node) }
    // Refusing to start would turn an upgrade of the operating system into an outage.
    return {
      path: await this.#pathWith(own),
      warning: `An instance runs on Node ${own.version}, because its release was built with ${version}, which its server lacks. Install Node ${major} there, or release a commit that names another version in .nvmrc.`,
    }
  }

  async #installed(): Promise<readonly InstalledNode[]> {
    const { folders, fetch } = this.#parts
    return [...(await installedNodes([...folders, join(fetch.into, ".node.v[0-9]*", "bin")])), own]
  }

  /**
   * The Node for a commit that names none: the server's at the application's first build, from then on the same
   * major version. An application that was built before versions were recorded has always had Immunity's own.
   */
  #usualNode(
    { app, hasArtifacts }: RuntimeRequest,
    installed: readonly InstalledNode[],
  ): Promise<InstalledNode> {
    const file = join(this.#parts.dir, "node-versions.json")
    return this.#queue.run("defaults", async () => {
      const stored = ((await readJson(file)) ?? {}) as Readonly<Record<AppName, number>>
      const known = Object.hasOwn(stored, app) ? stored[app] : hasArtifacts ? majorOf(own.version) : undefined
      const node =
        installed.find(({ version }) => majorOf(version) === known) ??
        installed.find(({ version }) => majorOf(version) >= oldestDefault) ??
        own
      const major = majorOf(node.version)
      if (stored[app] !== major) await writeAtomically(file, JSON.stringify({ ...stored, [app]: major }))
      return node
    })
  }

  async #chosen(node: InstalledNode, because: string): Promise<BuildRuntime> {
    return { kind: "chosen", version: node.version, path: await this.#pathWith(node), because }
  }

  /** A system folder is not moved forward needlessly, because it would hide other programs. */
  async #pathWith({ folder }: InstalledNode): Promise<string> {
    const { path } = this.#parts
    const [first] = await installedNodes(path.split(":"))
    return first?.folder === folder ? path : `${folder}:${path}`
  }

  #fetch(major: number, signal?: AbortSignal): Promise<void> {
    const { script, into } = this.#parts.fetch
    return this.#queue.run(`fetch ${major}`, async () => {
      try {
        await mkdir(into, { recursive: true })
        const args = [join(into, `.node.v${major}`), String(major), String(major)]
        await promisify(execFile)(script, args, { timeout: fetchTimeoutMs, ...(signal && { signal }) })
      } catch {
        this.#fetchFailedAt.set(major, Date.now())
      }
    })
  }
}

async function declarationsIn({ tree, folder, variables }: RuntimeRequest): Promise<Declarations> {
  const read = (path: string) => readDeclaration(tree, path)
  const inFolder = async (prefix: string): Promise<Declarations> => [
    [`${prefix}.nvmrc`, await read(`${prefix}.nvmrc`)],
    [`${prefix}.node-version`, await read(`${prefix}.node-version`)],
    [`engines.node in ${prefix}package.json`, enginesIn(await read(`${prefix}package.json`))],
  ]
  return [
    ["build.env.NODE_VERSION", variables.NODE_VERSION],
    ...(folder === undefined ? [] : await inFolder(`${folder}/`)),
    ...(await inFolder("")),
  ]
}

/** The package manager reports a file that is not valid. */
function enginesIn(text: string | undefined): string | undefined {
  try {
    const { engines } = JSON.parse(text ?? "{}") as { readonly engines?: { readonly node?: unknown } }
    return typeof engines?.node === "string" ? engines.node : undefined
  } catch {
    return undefined
  }
}
