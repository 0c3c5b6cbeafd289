// What builds leave in an engine besides their images: who owns it, and when it is removed.
import { statfsSync } from "node:fs"
import { type Static, Type } from "typebox"
import type { Digest } from "../../core/model/ids.ts"
import { formatSize, lackOfRoom, withinFreeSpace } from "../../lib/disk.ts"
import { errorText } from "../../lib/error-text.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import type { CacheOwner } from "../../ports/containers.ts"
import { BuildKitRecords } from "./buildkit-records.ts"
import type { EngineApi } from "./engine-api.ts"
import { StageImages, stepImagesIn } from "./stage-images.ts"

/** With less free space, the cache is given up. */
const shortBytes = 2 * 1024 ** 3
const Info = Type.Object({ DockerRootDir: Type.Optional(Type.String()) })

const soon = (): AbortSignal => AbortSignal.timeout(120_000)

type Log = (chunk: Uint8Array) => void
type Build = (log: Log, signal: AbortSignal, onBuildKit: () => void) => Promise<Digest>

/** Keeps the cache of each image's latest builds, and removes the rest. */
export class BuildCache {
  readonly #api: EngineApi
  readonly #stages: StageImages
  readonly #records: BuildKitRecords
  readonly #changes = new SerialQueue()
  /** By owner. They wait until no build is running, because that might have found them in the cache. */
  readonly #obsoleteTags = new Map<string, readonly string[]>()
  /** The applications whose cache is to be removed. They wait likewise. */
  readonly #forgotten = new Set<string>()
  #running = 0
  #info: Static<typeof Info> | undefined

  /** `file` lists BuildKit's records. */
  constructor(api: EngineApi, file: string | undefined) {
    this.#api = api
    this.#stages = new StageImages(api)
    this.#records = new BuildKitRecords(api, file)
  }

  /** Runs a build, unless the disk is nearly full, and gives `owner` what it leaves. */
  async during(owner: CacheOwner, log: Log, signal: AbortSignal, build: Build): Promise<Digest> {
    const note = (text: string): void => log(Buffer.from(`immunity: ${text}\n`))
    const removal = await this.makeRoom(signal)
    if (removal !== undefined) note(removal)
    const before = await this.#changes.run(async () => {
      const unnamed = await this.#stages.unnamed(signal)
      this.#running++
      return unnamed
    })
    const [since, steps] = [Date.now(), new Set<string>()]
    let isBuildKit = false
    let image: Digest | undefined
    const observed: Log = (chunk) => {
      log(chunk)
      for (const id of stepImagesIn(Buffer.from(chunk).toString())) steps.add(id)
    }
    try {
      image = await this.#withinFreeSpace(signal, (limit) =>
        build(observed, limit, () => {
          isBuildKit = true
        }),
      )
      return image
    } finally {
      await this.#changes
        .run(async () => {
          this.#running--
          this.#obsoleteTags.set(
            owner.name,
            await this.#stages.claim(owner, { steps, before, image }, soon()),
          )
          if (isBuildKit) await this.#records.claim(owner.name, since, soon())
          if (this.#running > 0) return
          await this.#stages.remove([...this.#obsoleteTags.values()].flat(), soon())
          this.#obsoleteTags.clear()
          await this.#removeForgotten(soon())
        })
        .catch((error: unknown) => note(`warning: the old build cache was not removed: ${errorText(error)}`))
    }
  }

  async forget(app: string, signal: AbortSignal): Promise<void> {
    this.#forgotten.add(app)
    await this.#changes.run(() => this.#removeForgotten(signal))
  }

  async #removeForgotten(signal: AbortSignal): Promise<void> {
    if (this.#running > 0) return
    for (const app of this.#forgotten) {
      await this.#remove((owner) => owner === app || owner.startsWith(`${app}.`), signal)
      this.#forgotten.delete(app)
    }
  }

  /** Removes the whole cache if the engine's disk is short of space, and then returns a sentence about that. */
  async makeRoom(signal: AbortSignal): Promise<string | undefined> {
    const folder = await this.#storage(signal)
    if (folder === undefined) return undefined
    const free = freeBytesIn(folder)
    if (free >= shortBytes || !(await this.#changes.run(() => this.#remove(() => true, signal))))
      return undefined
    return `the build cache was removed, because the disk of ${folder} had only ${formatSize(free)} free; it now has ${formatSize(freeBytesIn(folder))}`
  }

  /** The number of entries that were removed; none while a build is running. */
  async #remove(isMeant: (owner: string) => boolean, signal: AbortSignal): Promise<number> {
    if (this.#running > 0) return 0
    const tags = await this.#stages.tagsOf(isMeant, signal)
    await this.#stages.remove(tags, signal)
    return tags.length + (await this.#records.remove(isMeant, signal))
  }

  async #withinFreeSpace<T>(signal: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const folder = await this.#storage(signal)
    if (folder === undefined) return work(signal)
    if (lackOfRoom(folder, 0) !== undefined)
      throw new Error(
        `the disk of ${folder} has only ${formatSize(freeBytesIn(folder))} free, which is left to the running applications; free some space, and deploy the commit again`,
      )
    return withinFreeSpace(folder, signal, work)
  }

  /** The engine's folder; undefined if it is not on this machine, or hidden from this user. */
  async #storage(signal: AbortSignal): Promise<string | undefined> {
    this.#info ??= await this.#api.call(Info, { method: "GET", path: "/info", signal })
    const folder = this.#info.DockerRootDir
    try {
      return folder !== undefined && statfsSync(folder) ? folder : undefined
    } catch {
      return undefined
    }
  }
}

function freeBytesIn(folder: string): number {
  const { bavail, bsize } = statfsSync(folder)
  return bavail * bsize
}
