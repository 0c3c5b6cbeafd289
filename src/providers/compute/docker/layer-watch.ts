import { existsSync, readdirSync } from "node:fs"
import { mkdir, rm } from "node:fs/promises"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import type { UnkeptFiles } from "../../../core/model/unkept-files.ts"
import { readJson, writeAtomically } from "../../../lib/atomic-file.ts"
import { PacedCheck } from "../../../lib/paced-check.ts"
import type { Clock } from "../../../ports/clock.ts"
import type { Containers } from "../../../ports/containers.ts"
import {
  changesOf,
  type LayerReading,
  type LayerSource,
  longestLayerReading,
  readLayer,
} from "./read-layer.ts"
import type { RescuedFiles } from "./rescued-files.ts"

type Parts = {
  readonly dir: string
  readonly containers: Containers
  readonly clock: Clock
  readonly rescued: RescuedFiles
  /** Undefined if the container is gone. */
  readonly sourceOf: (id: string, signal: AbortSignal) => Promise<LayerSource | undefined>
}

type Watched = {
  readonly paced: PacedCheck<UnkeptFiles | undefined>
  found?: UnkeptFiles | undefined
  isReading?: boolean
}

/** The engine compares every file of the image, which takes minutes for a large one on a busy server. */
const longestNeededReading = 600_000
const removalRetry = 10_000

/** Looks for users' files in the private layers of instances, and copies them before a layer is removed. */
export class LayerWatch {
  readonly #parts: Parts
  /** Holds `ID.started` with the changes of the start-up, and `ID.leaving` until the container is removed. */
  readonly #folder: string
  readonly #watched = new Map<string, Watched>()
  readonly #startedUp = new Set<string>()
  readonly #leaving: Set<string>
  readonly #removing = new Map<string, Promise<unknown>>()

  constructor(parts: Parts) {
    this.#parts = parts
    this.#folder = join(parts.dir, "layers")
    const names = existsSync(this.#folder) ? readdirSync(this.#folder) : []
    this.#leaving = new Set(names.flatMap((name) => /^(.+)\.leaving$/.exec(name)?.[1] ?? []))
  }

  get found(): readonly UnkeptFiles[] {
    return [...this.#watched.values()].flatMap(({ found }) => found ?? [])
  }

  /** The instances that no longer count as existing, although their containers do. */
  get leaving(): ReadonlySet<string> {
    return this.#leaving
  }

  /** Reads the layer in the background, as often as its cost allows. */
  watch(id: string): void {
    const watched = this.#watched.get(id) ?? {
      paced: new PacedCheck(undefined, () => this.#parts.clock.mono()),
    }
    this.#watched.set(id, watched)
    if (watched.isReading) return
    watched.isReading = true
    const read = async (): Promise<UnkeptFiles | undefined> => {
      const signal = AbortSignal.timeout(longestLayerReading)
      const source = await this.#sourceOf(id, signal)
      const paths = source ? pathsIn(await readLayer(this.#parts.containers, source, signal)) : []
      return source && paths.length > 0 ? { ...originOf(source), paths } : undefined
    }
    void watched.paced
      .latest(read, this.#watched.size)
      .catch(() => watched.found)
      .then((found) => Object.assign(watched, { found, isReading: false }))
  }

  /** Records the changes so far, once in the life of an instance. A failure is retried at the next call. */
  startedUp(id: string): void {
    if (this.#startedUp.has(id)) return
    this.#startedUp.add(id)
    if (this.hasStartedUp(id)) return
    const record = async (signal: AbortSignal): Promise<void> => {
      const source = await this.#parts.sourceOf(id, signal)
      if (!source) return
      const changes = await changesOf(this.#parts.containers, source, signal)
      if (this.#startedUp.has(id))
        await this.#write(`${id}.started`, JSON.stringify(changes.map(({ path }) => path)))
    }
    record(AbortSignal.timeout(longestLayerReading)).catch(() => this.#startedUp.delete(id))
  }

  hasStartedUp(id: string): boolean {
    return existsSync(join(this.#folder, `${id}.started`))
  }

  /** Stored, so that the next agent completes an interrupted removal. */
  async markLeaving(id: string): Promise<void> {
    // A full disk must not keep an instance from being removed.
    await this.#write(`${id}.leaving`, "").catch(() => undefined)
    this.#leaving.add(id)
  }

  /** Copies the users' files of a leaving instance and calls `remove`, both in the background. */
  rescueThen(id: string, remove: () => Promise<void>): void {
    if (this.#removing.has(id)) return
    const removal = this.rescue(id)
      .then(remove)
      .catch(() => setTimeout(removalRetry, undefined, { ref: false }))
      .finally(() => this.#removing.delete(id))
    this.#removing.set(id, removal)
  }

  removalsEnded(): Promise<unknown> {
    return Promise.all(this.#removing.values())
  }

  async forget(id: string): Promise<void> {
    for (const known of [this.#watched, this.#startedUp, this.#leaving]) known.delete(id)
    for (const name of [`${id}.started`, `${id}.leaving`]) await rm(join(this.#folder, name), { force: true })
  }

  /** Rejects while the layer cannot be read, so that it is not removed unseen. */
  async rescue(id: string): Promise<void> {
    const signal = AbortSignal.timeout(longestNeededReading)
    const { containers, rescued } = this.#parts
    const source = await this.#sourceOf(id, signal)
    if (!source) return
    await containers.stop(source.container.id, 0, signal)
    const { data, ...reading } = await readLayer(containers, source, signal)
    const paths = pathsIn({ ...reading, data: data.filter(({ isEmpty }) => !isEmpty) })
    if (paths.length === 0) return
    await rescued.save(
      { ...source.spec.about, service: source.service },
      paths,
      await containers.files(source.container.id, signal),
    )
  }

  /** Undefined if the container is gone. */
  async read(id: string): Promise<LayerReading | undefined> {
    const signal = AbortSignal.timeout(longestNeededReading)
    const source = await this.#sourceOf(id, signal)
    return source && readLayer(this.#parts.containers, source, signal)
  }

  async #sourceOf(id: string, signal: AbortSignal): Promise<LayerSource | undefined> {
    const source = await this.#parts.sourceOf(id, signal)
    const paths = (await readJson(join(this.#folder, `${id}.started`))) as readonly string[] | undefined
    return source && { ...source, atStartUp: paths && new Set(paths) }
  }

  async #write(name: string, text: string): Promise<void> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 })
    await writeAtomically(join(this.#folder, name), text)
  }
}

const originOf = ({ spec: { about }, service }: LayerSource): Omit<UnkeptFiles, "paths"> => ({
  app: about.app,
  instance: about.instance,
  ...(service && { service }),
})

const maxPaths = 100

/** Databases come first, since only so much is copied. */
const pathsIn = ({ data, unlinked }: LayerReading): UnkeptFiles["paths"] =>
  [
    ...unlinked,
    ...data
      .toSorted((a, b) => Number(b.isDatabase) - Number(a.isDatabase))
      .map(({ path, isFile }) => ({ path, isFile })),
  ].slice(0, maxPaths)
