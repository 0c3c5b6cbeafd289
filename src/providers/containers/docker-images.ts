import { createInterface } from "node:readline"
import type { Readable } from "node:stream"
import type { Static } from "typebox"
import type { Digest } from "../../core/model/ids.ts"
import { errorText } from "../../lib/error-text.ts"
import type { ImageSpec, RegistryCopy, RegistryLogin } from "../../ports/containers.ts"
import { BuildLine, digestOf, InspectedImage, isImageReference, ListedImages, read } from "./api-schemas.ts"
import { pullBaseImages } from "./base-images.ts"
import { buildImage } from "./build.ts"
import { BuildCache } from "./build-cache.ts"
import { EngineApi } from "./engine-api.ts"
import { eventsOf } from "./engine-events.ts"
import { pullImage, pushImage } from "./registry.ts"
import { EngineRefused, open } from "./wire.ts"

/** Builds, tags and transfers the images of one agent. */
export class DockerImages {
  protected readonly api: EngineApi
  protected readonly owner: string
  /** Images that have another digest on this engine. */
  readonly #engineNames = new Map<Digest, Digest>()
  readonly #cache: BuildCache

  constructor(socket: string, owner: string, cacheFile?: string) {
    this.api = new EngineApi(socket)
    this.owner = owner
    this.#cache = new BuildCache(this.api, cacheFile)
  }

  async image(digest: Digest, signal: AbortSignal) {
    if (!/^sha256:[0-9a-f]{64}$/.test(digest)) throw new Error(`${digest} is not a digest`)
    const local = await this.localDigest(digest, signal)
    const found = await this.#image(local, signal)
    if (!found) return undefined
    if (digestOf(found.Id) !== local)
      throw new Error(
        `the container engine returned image ${found.Id} instead of ${digest}; the image was rejected`,
      )
    return {
      id: digest,
      bytes: found.Size,
      volumes: Object.keys(found.Config.Volumes ?? {}),
      workingFolder: found.Config.WorkingDir || "/",
      labels: found.Config.Labels ?? {},
    }
  }

  build(spec: ImageSpec, log: (chunk: Uint8Array) => void, signal: AbortSignal): Promise<Digest> {
    return this.#cache.during(
      spec.cache ?? { name: "unnamed" },
      log,
      signal,
      async (observed, limit, onBuildKit) => {
        const digest = await buildImage(this.api.socket, { ...spec, onBuildKit }, observed, limit)
        await this.#name(digest, signal)
        return digest
      },
    )
  }

  forgetCache(app: string, signal: AbortSignal): Promise<void> {
    return this.#cache.forget(app, signal)
  }

  makeRoom(signal: AbortSignal): Promise<string | undefined> {
    return this.#cache.makeRoom(signal)
  }

  async adopt(
    reference: string,
    { fresh, loginFor }: Pick<ImageSpec, "fresh" | "loginFor">,
    signal: AbortSignal,
  ): Promise<Digest> {
    const isDue = fresh || !(await this.meaning(reference, signal))
    const [failure] = isDue
      ? await pullBaseImages(this.api.socket, [reference], { loginFor, isBuildKit: true }, signal)
      : []
    const digest = failure === undefined ? await this.meaning(reference, signal) : undefined
    if (!digest)
      throw new Error(
        `${failure ?? `the container engine cannot find ${reference} after pulling it`}. If this repository builds it, name its Dockerfile as the service's build in immunity.yaml`,
      )
    await this.#name(digest, signal)
    return digest
  }

  async save(digest: Digest, signal: AbortSignal): Promise<Readable> {
    if (!(await this.image(digest, signal)))
      throw new Error(`the image ${digest} is no longer on this server; push a commit to build a new release`)
    const path = `/images/${await this.localDigest(digest, signal)}/get`
    return open(this.api.socket, { method: "GET", path, signal })
  }

  async load(digest: Digest, tar: Readable, signal: AbortSignal): Promise<void> {
    const query = { quiet: "true" }
    const response = await open(this.api.socket, { method: "POST", path: "/images/load", query, tar, signal })
    let loaded: string | undefined
    for await (const line of createInterface({ input: response })) {
      const output = line.trim() === "" ? undefined : read(BuildLine, JSON.parse(line))
      if (output?.error) throw new Error(output.error.trim())
      loaded = /^Loaded image(?: ID)?: (\S+)/.exec(output?.stream ?? "")?.[1] ?? loaded
    }
    if (!(await this.#image(digest, signal))) {
      const called = loaded === undefined ? undefined : await this.meaning(loaded, signal)
      if (called === undefined)
        throw new Error(`the container engine cannot find the image ${digest} after loading its archive`)
      await this.#addTag(digest, called, signal)
    }
    await this.#name(digest, signal)
  }

  /**
   * The engine's own digest of an image: some engines hash the manifest, others the configuration. An image
   * from another server carries a tag with both.
   */
  protected async localDigest(digest: Digest, signal: AbortSignal): Promise<Digest> {
    const known = this.#engineNames.get(digest)
    if (known !== undefined) return known
    if (await this.#image(digest, signal)) {
      this.#engineNames.set(digest, digest)
      return digest
    }
    const filters = JSON.stringify({ reference: [this.#othersAs] })
    const images = await this.api.call(ListedImages, {
      method: "GET",
      path: "/images/json",
      query: { filters },
      signal,
    })
    const found = images.find(({ Id, RepoTags }) =>
      RepoTags?.includes(`${this.#othersAs}:${nameOfOther(digest, digestOf(Id))}`),
    )
    if (!found) return digest
    this.#engineNames.set(digest, digestOf(found.Id))
    return digestOf(found.Id)
  }

  async #addTag(digest: Digest, called: Digest, signal: AbortSignal): Promise<void> {
    const query = { repo: this.#othersAs, tag: nameOfOther(digest, called) }
    await this.api.send({ method: "POST", path: `/images/${called}/tag`, query, signal })
    this.#engineNames.set(digest, called)
  }

  get #othersAs(): string {
    return `localhost/immunity-${this.owner}-came`
  }

  async push(
    digest: Digest,
    repository: string,
    login: RegistryLogin | undefined,
    signal: AbortSignal,
  ): Promise<RegistryCopy> {
    if (!(await this.image(digest, signal))) throw new Error(`there is no image ${digest} on this server`)
    // The push needs a tag, which also helps with registry cleanup. Images are always pulled by digest.
    const name = { repo: repository, tag: digest.replace(":", "-") }
    const path = `/images/${await this.localDigest(digest, signal)}/tag`
    await this.api.send({ method: "POST", path, query: name, signal })
    try {
      return { repository, manifest: await pushImage(this.api.socket, name, login, signal) }
    } catch (error) {
      throw new Error(`${repository} did not accept the image ${digest}: ${errorText(error)}`)
    } finally {
      const path = `/images/${name.repo}:${name.tag}`
      await this.api.send({ method: "DELETE", path, signal: AbortSignal.timeout(30_000) }, [404, 409])
    }
  }

  async take(from: RegistryCopy, login: RegistryLogin | undefined, signal: AbortSignal): Promise<Digest> {
    const reference = `${from.repository}@${from.manifest}`
    await pullImage(this.api.socket, from, login, signal).catch((error: unknown) => {
      throw new Error(`${reference} could not be pulled: ${errorText(error)}`)
    })
    const found = await this.meaning(reference, signal)
    if (!found) throw new Error(`the container engine cannot find ${reference} after pulling it`)
    await this.#name(found, signal)
    await this.api.send({ method: "DELETE", path: `/images/${reference}`, signal }, [404, 409])
    return found
  }

  async pull(
    digest: Digest,
    from: RegistryCopy,
    login: RegistryLogin | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { repository, manifest } = from
    const reference = `${repository}@${manifest}`
    await pullImage(this.api.socket, from, login, signal).catch((error: unknown) => {
      throw new Error(`${reference} could not be pulled: ${errorText(error)}`)
    })
    const found = await this.meaning(reference, signal)
    if (found === digest) await this.#name(digest, signal)
    // Removes the reference of the fetch alone: our own tag keeps the right image.
    await this.api.send({ method: "DELETE", path: `/images/${reference}`, signal }, [404, 409])
    if (found !== digest)
      throw new Error(
        `${reference} resolves to ${found ?? "no image"}, expected ${digest}; the image was rejected`,
      )
  }

  /** Tags an image, so that `prune` does not remove it as unused; containers never refer to the tag. */
  async #name(digest: Digest, signal: AbortSignal): Promise<void> {
    const { repo, tag } = this.#nameOf(digest)
    const path = `/images/${await this.localDigest(digest, signal)}/tag`
    await this.api.send({ method: "POST", path, query: { repo, tag }, signal })
  }

  async tagged(signal: AbortSignal): Promise<(digest: Digest) => boolean> {
    const query = { filters: JSON.stringify({ reference: [this.#repository] }) }
    const images = await this.api.call(ListedImages, { method: "GET", path: "/images/json", query, signal })
    const tags = new Set(images.flatMap(({ RepoTags }) => RepoTags ?? []))
    return (digest) => tags.has(`${this.#repository}:${this.#nameOf(digest).tag}`)
  }

  imageRemovals(): number | undefined {
    return eventsOf(this.api.socket).count("image")
  }

  get #repository(): string {
    return `localhost/immunity-${this.owner}`
  }

  #nameOf(digest: Digest): { readonly repo: string; readonly tag: string } {
    return { repo: this.#repository, tag: digest.slice("sha256:".length, 19) }
  }

  async meaning(reference: string, signal: AbortSignal): Promise<Digest | undefined> {
    if (!isImageReference(reference)) return undefined
    const found = await this.#image(reference, signal)
    return found && digestOf(found.Id)
  }

  async removeImage(digest: Digest, signal: AbortSignal): Promise<boolean> {
    const { repo, tag } = this.#nameOf(digest)
    const name = `${repo}:${tag}`
    // Others may have added tags, or moved ours to another image.
    const local = await this.localDigest(digest, signal)
    if ((await this.meaning(name, signal)) !== local) return true
    const other = `${this.#othersAs}:${nameOfOther(digest, local)}`
    try {
      if (local !== digest) await this.api.send({ method: "DELETE", path: `/images/${other}`, signal }, [404])
      await this.api.send({ method: "DELETE", path: `/images/${name}`, signal }, [404])
      return true
    } catch (error) {
      if (!(error instanceof EngineRefused && error.status === 409)) throw error
      if (local !== digest) await this.#addTag(digest, local, signal)
      return false
    }
  }

  #image(reference: string, signal: AbortSignal): Promise<Static<typeof InspectedImage> | undefined> {
    return this.api.find(InspectedImage, { method: "GET", path: `/images/${reference}/json`, signal })
  }
}

/** A tag has at most 128 characters. */
const nameOfOther = (digest: Digest, called: Digest): string =>
  `${digest.slice("sha256:".length)}.${called.slice("sha256:".length, 69)}`
