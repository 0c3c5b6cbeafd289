import { once } from "node:events"
import { existsSync, globSync } from "node:fs"
import { copyFile, mkdir, realpath, symlink } from "node:fs/promises"
import { type AddressInfo, connect } from "node:net"
import { basename, join } from "node:path"
import { createServer } from "node:tls"
import { artifactFolder } from "../../agent/artifacts.ts"
import { type BrowserEnvironment, runBrowser } from "../../agent/browser/run-browser.ts"
import type { RecordRequest, ReplayRequest, Site } from "../../agent/browser/runner/protocol.ts"
import { processSandbox } from "../../agent/confine.ts"
import type { Recording, Run } from "../../core/exploration/run.ts"
import { recordingTime } from "../../core/exploration/spec.ts"
import type { ExplorationSpec, ExploredRelease } from "../../core/model/exploration.ts"
import { provenancesIn } from "../../providers/builder/index.ts"
import { toolPath } from "../folders.ts"
import { throwawayFolder } from "../throwaway/folder.ts"
import { splice } from "../throwaway/gateway.ts"
import { openThrowaway, selfSigned } from "../throwaway/throwaway.ts"
import { startRelease } from "./start-release.ts"

export type StageOptions = Pick<BrowserEnvironment, "priority" | "signal"> & {
  /** An agent's folder, or one like it, that has the artifacts. */
  readonly artifactsIn: string
  /** The socket of a container engine, if there is one. */
  readonly engine: string | undefined
  /** Folders with real data. */
  readonly hidden: readonly string[]
}

/** `name`: "the new release" or "the previous release", for messages. */
export type NamedRelease = ExploredRelease & { readonly name: string }

/** Runs one release at a time with a browser, each time in a new throwaway environment. */
export class Stage implements AsyncDisposable {
  readonly #folder = throwawayFolder()
  readonly #options: StageOptions
  readonly #settings: ExplorationSpec["settings"]
  readonly #today = new Date().toISOString().slice(0, 10)

  constructor(settings: ExplorationSpec["settings"], options: StageOptions) {
    this.#settings = settings
    this.#options = options
  }

  /** It holds the screenshots of the replays. */
  get workspace(): string {
    return join(this.#folder.dir, "browser")
  }

  async record(release: NamedRelease): Promise<Recording> {
    const { steps } = this.#settings
    return checked(
      await this.#visit(release, 1, (site): RecordRequest => ({ kind: "record", site, steps })),
      release,
    )
  }

  replay(release: NamedRelease, request: Omit<ReplayRequest, "kind" | "site">): Promise<Run> {
    return this.#visit(release, 2, (site): ReplayRequest => ({ kind: "replay", site, ...request }))
  }

  async #visit<Request extends RecordRequest | ReplayRequest>(
    release: NamedRelease,
    timeFactor: number,
    requestFor: (site: Site) => Request,
  ): ReturnType<typeof runBrowser<Request>> {
    const { dir } = this.#folder
    const { engine, hidden, priority, signal } = this.#options
    const { services, account, paths, allow } = this.#settings
    signal.throwIfAborted()
    await using throwaway = await openThrowaway({
      dir,
      engine,
      hidden,
      ...(await this.#lend(release)),
      services: services.map((name) => ({ name })),
    })
    const started = await startRelease(throwaway.compute, release, { dir, url: this.#settings.url, signal })
    await using front = started.url.startsWith("https:") ? await withTls(started.address) : undefined
    const timeLimitMs = recordingTime(this.#settings) * timeFactor
    const site: Site = {
      url: started.url,
      address: front ? `127.0.0.1:${(front.address() as AddressInfo).port}` : started.address,
      paths: [...new Set(["/", ...paths])],
      today: this.#today,
      account,
      allow,
      timeLimitMs,
    }
    const { workspace } = this
    await mkdir(workspace, { recursive: true })
    // The step that is under way at the time limit may wait for a response.
    const timeout = timeLimitMs + 120_000
    return await runBrowser(requestFor(site), {
      sandbox: processSandbox,
      path: toolPath(),
      workspace,
      timeout,
      priority,
      log: () => undefined,
      signal,
    })
  }

  /** Makes the artifact and its Node available in this folder, without a copy. */
  async #lend({
    digest,
  }: ExploredRelease): Promise<{ readonly isImage: boolean; readonly readable: readonly string[] }> {
    const [from, to] = [this.#options.artifactsIn, this.#folder.dir]
    const provenance = await provenancesIn(join(from, "images")).of(digest)
    if (provenance) {
      await provenancesIn(join(to, "images")).remember(provenance)
      return { isImage: true, readable: [] }
    }
    const tree = await realpath(await artifactFolder(join(from, "artifacts")).at(digest))
    const link = join(to, "artifacts", basename(tree))
    if (!existsSync(link)) {
      await mkdir(join(to, "artifacts"), { recursive: true })
      await symlink(tree, link)
      await copyFile(`${tree}.json`, `${link}.json`)
    }
    // An agent without root fetches Nodes into its own folder.
    const nodes = globSync(join(await realpath(from), ".node.v*"))
    for (const node of nodes)
      if (!existsSync(join(to, basename(node)))) await symlink(node, join(to, basename(node)))
    return { isImage: false, readable: [tree, ...nodes] }
  }

  [Symbol.asyncDispose](): PromiseLike<void> {
    return this.#folder[Symbol.asyncDispose]()
  }
}

/** A comparison of two error pages would pass for an exploration. */
function checked(recording: Recording, { name }: NamedRelease): Recording {
  const { observations } = recording.run
  const hasPage = observations.some(
    ({ requests, text, boxes, page }) =>
      page.startsWith("/") &&
      text.length + boxes.length > 0 &&
      requests.some(({ isPage, status }) => isPage && status === 200),
  )
  if (hasPage) return recording
  const status = observations[0]?.requests.findLast(({ isPage }) => isPage)?.status ?? 0
  const problem =
    status >= 400 ? `returns ${status}` : status >= 300 ? "redirects to another site" : "is blank"
  throw new Error(`the first page of ${name} ${problem}; check explore.env, explore.url and explore.paths`)
}

/** Ends TLS in front of an address, as a router would. */
async function withTls(address: string): Promise<ReturnType<typeof createServer>> {
  const server = createServer(await selfSigned(), (client) =>
    splice(client, connect(Number(address.split(":")[1]), "127.0.0.1")),
  )
  await once(server.listen(0, "127.0.0.1"), "listening")
  return server
}
