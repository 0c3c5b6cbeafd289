// The classic builder and Podman leave an image for each stage of a Dockerfile. A tag records who needs it, and the
// engine removes the image and its layers with the last tag.
import type { Digest } from "../../core/model/ids.ts"
import type { CacheOwner } from "../../ports/containers.ts"
import { digestOf, ListedImages } from "./api-schemas.ts"
import type { EngineApi } from "./engine-api.ts"

/** It is named like those of releases, which no other application's build may read. `init` shares it with the agent. */
const repository = "localhost/immunity-000000000000-cache"

type Stage = {
  readonly tag: string
  readonly id: Digest
  readonly owner: string
  readonly hasFailed: boolean
}

type Build = {
  /** The beginnings of the IDs of its steps. */
  readonly steps: ReadonlySet<string>
  /** The unnamed images before the build, which are somebody else's. */
  readonly before: ReadonlySet<Digest>
  /** Undefined if it has failed. */
  readonly image: Digest | undefined
}

export class StageImages {
  readonly #api: EngineApi

  constructor(api: EngineApi) {
    this.#api = api
  }

  /** The images without a tag and without a child. */
  async unnamed(signal: AbortSignal): Promise<ReadonlySet<Digest>> {
    return new Set((await this.#list({ dangling: ["true"] }, signal)).map(({ Id }) => digestOf(Id)))
  }

  /** Tags the stages that a build has made or reused, and returns the owner's tags that are no longer needed. */
  async claim(
    owner: CacheOwner,
    { steps, before, image }: Build,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const name = owner.name.slice(0, 100)
    const known = await this.#stages(signal)
    const created = [...(await this.unnamed(signal))].filter((id) => !before.has(id))
    const isStep = (id: Digest): boolean => [...steps].some((step) => id.startsWith(`sha256:${step}`))
    const used = new Set(
      [...created, ...known.map(({ id }) => id)].filter((id) => isStep(id) && id !== image),
    )
    if (image && owner.keepsImage) used.add(image)
    const own = known.filter((stage) => stage.owner === name)
    // A failed build has not reached every stage, so those of the last complete one stay.
    const isKept = ({ id, hasFailed }: Stage): boolean =>
      image ? used.has(id) && !hasFailed : used.has(id) || !hasFailed
    for (const id of used) {
      if (own.some((stage) => stage.id === id && isKept(stage))) continue
      const query = { repo: repository, tag: `${name}.${image ? "built" : "failed"}.${id.slice(7, 19)}` }
      await this.#api.send({ method: "POST", path: `/images/${id}/tag`, query, signal })
    }
    return own.flatMap((stage) => (isKept(stage) ? [] : stage.tag))
  }

  async tagsOf(isMeant: (owner: string) => boolean, signal: AbortSignal): Promise<readonly string[]> {
    return (await this.#stages(signal)).flatMap(({ owner, tag }) => (isMeant(owner) ? tag : []))
  }

  /** An image that a container uses stays. */
  async remove(tags: readonly string[], signal: AbortSignal): Promise<void> {
    for (const tag of tags)
      await this.#api.send({ method: "DELETE", path: `/images/${tag}`, signal }, [404, 409])
  }

  async #stages(signal: AbortSignal): Promise<readonly Stage[]> {
    return (await this.#list({ reference: [repository] }, signal)).flatMap(({ Id, RepoTags }) =>
      (RepoTags ?? []).flatMap((tag) => {
        const [, repo, owner = "", result] = /^(.*):(.*)\.(built|failed)\.[0-9a-f]{12}$/.exec(tag) ?? []
        return repo === repository ? { tag, id: digestOf(Id), owner, hasFailed: result === "failed" } : []
      }),
    )
  }

  #list(filters: Readonly<Record<string, readonly string[]>>, signal: AbortSignal) {
    const query = { filters: JSON.stringify(filters) }
    return this.#api.call(ListedImages, { method: "GET", path: "/images/json", query, signal })
  }
}

/** The images that a piece of a build's output names as the results of steps. */
export const stepImagesIn = (output: string): readonly string[] =>
  [...output.matchAll(/^ ?-{2,3}> (?:Using cache )?([0-9a-f]{11,64})$/gm)].map(([, id = ""]) => id)
