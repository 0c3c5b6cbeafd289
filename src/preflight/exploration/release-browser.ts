import { join } from "node:path"
import type { BrowserEnvironment } from "../../browser/run-browser.ts"
import type { RecordRequest, ReplayRequest, Site } from "../../browser/runner/protocol.ts"
import type { Recording, Replay } from "../../core/exploration/run.ts"
import { recordingTime } from "../../core/exploration/spec.ts"
import type { ExplorationSpec, ExploredRelease } from "../../core/model/exploration.ts"
import { throwawayFolder } from "../throwaway/folder.ts"
import { lendArtifact, type ServerAccess } from "../throwaway/lend-artifact.ts"
import { openThrowaway } from "../throwaway/throwaway.ts"
import { browse } from "./browse.ts"
import { servicesOf, startRelease } from "./start-release.ts"

export type ReleaseBrowserOptions = Pick<BrowserEnvironment, "signal"> & ServerAccess

/** `name`: "the new release" or "the previous release", for messages. */
export type NamedRelease = ExploredRelease & { readonly name: string }

/** Runs one release at a time with a browser, each time in a new throwaway environment. */
export class ReleaseBrowser implements AsyncDisposable {
  readonly #folder = throwawayFolder()
  readonly #options: ReleaseBrowserOptions
  readonly #settings: ExplorationSpec["settings"]
  readonly #today = new Date().toISOString().slice(0, 10)

  constructor(settings: ExplorationSpec["settings"], options: ReleaseBrowserOptions) {
    this.#settings = settings
    this.#options = options
  }

  /** It holds the screenshots and pictures of all runs. */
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

  replay(release: NamedRelease, request: Omit<ReplayRequest, "kind" | "site">): Promise<Replay> {
    return this.#visit(release, 1.5, (site): ReplayRequest => ({ kind: "replay", site, ...request }))
  }

  async #visit<Request extends RecordRequest | ReplayRequest>(
    release: NamedRelease,
    timeFactor: number,
    requestFor: (site: Site) => Request,
  ): ReturnType<typeof browse<Request>> {
    const { dir } = this.#folder
    const { artifactsIn, engine, hidden, priority, signal } = this.#options
    const { services, account, paths, allow } = this.#settings
    signal.throwIfAborted()
    const lent = [await lendArtifact(release.digest, artifactsIn, dir)]
    if (release.migratedBy) lent.push(await lendArtifact(release.migratedBy.digest, artifactsIn, dir))
    await using throwaway = await openThrowaway({
      dir,
      engine,
      hidden,
      priority,
      isImage: lent.some(({ isImage }) => isImage),
      readable: lent.flatMap(({ readable }) => readable),
      signal,
      lacksConfiguration: true,
      declared: servicesOf(release, artifactsIn),
      services: services.map((name) => ({ name })),
    })
    const started = await startRelease(throwaway, release, { dir, url: this.#settings.url, signal })
    const site = { ...started, paths: [...new Set(["/", ...paths])], today: this.#today, account, allow }
    const timeLimitMs = recordingTime(this.#settings) * timeFactor
    return await browse({ ...site, timeLimitMs }, requestFor, { workspace: this.workspace, priority, signal })
  }

  [Symbol.asyncDispose](): PromiseLike<void> {
    return this.#folder[Symbol.asyncDispose]()
  }
}

/** A comparison of two error pages would pass for an exploration. */
function checked(recording: Recording, { name }: NamedRelease): Recording {
  const { observations } = recording.run
  const hasPage = observations.some(
    ({ requests, text, hasElements, page }) =>
      page.startsWith("/") &&
      (text.length > 0 || hasElements) &&
      requests.some(({ isPage, status }) => isPage && status === 200),
  )
  if (hasPage) return recording
  const status = observations[0]?.requests.findLast(({ isPage }) => isPage)?.status ?? 0
  const problem =
    status >= 400 ? `returns ${status}` : status >= 300 ? "redirects to another site" : "is blank"
  throw new Error(`the first page of ${name} ${problem}; check explore.env, explore.url and explore.paths`)
}
