import { existsSync, lstatSync } from "node:fs"
import { join, posix, relative } from "node:path"
import type { Digest } from "../../../core/model/ids.ts"
import type { LayerData, UnkeptFiles } from "../../../core/model/unkept-files.ts"
import { onDisk } from "../../../lib/file-names.ts"
import { visitTree } from "../../../lib/file-trees.ts"
import type { Layer } from "../../../ports/compute.ts"
import type { FileChange } from "../../../ports/containers.ts"
import type { ImageLayout } from "../docker/image-layout.ts"
import { LayerWatch } from "../docker/layer-watch.ts"
import type { LayerSource } from "../docker/read-layer.ts"
import { RescuedFiles } from "../docker/rescued-files.ts"
import { folderOf, type GroupParts } from "./create.ts"
import type { GroupRecord, Member } from "./records.ts"

type Context = GroupParts & {
  readonly recordOf: (id: string) => GroupRecord | undefined
  readonly layoutOf: (image: Digest, signal: AbortSignal) => Promise<ImageLayout>
}

/** Looks for users' files that no volume keeps: in each container's layer, and in its copies of committed folders. */
export class GroupLayers {
  readonly #context: Context
  readonly #watch: LayerWatch

  constructor(context: Context) {
    this.#context = context
    this.#watch = new LayerWatch({
      ...context,
      dir: join(context.dir, "groups"),
      rescued: new RescuedFiles(context.dir),
      sourceOf: (key, signal) => this.#sourceOf(key, signal),
    })
  }

  get found(): readonly UnkeptFiles[] {
    return this.#watch.found
  }

  watch(record: GroupRecord): void {
    for (const key of keysOf(record)) this.#watch.watch(key)
  }

  startedUp(record: GroupRecord): void {
    for (const key of keysOf(record)) this.#watch.startedUp(key)
  }

  async read(record: GroupRecord): Promise<Layer> {
    const data: LayerData[] = []
    for (const member of record.members) {
      const reading = await this.#watch.read(keyOf(record, member))
      data.push(...(reading?.data ?? []).map((one) => ({ ...one, service: member.name })))
    }
    return { isRewritten: false, data }
  }

  /** Rejects while a layer cannot be read, so that it is not removed unseen. */
  async rescue(record: GroupRecord): Promise<void> {
    for (const key of keysOf(record)) await this.#watch.rescue(key)
  }

  async forget(record: GroupRecord): Promise<void> {
    for (const key of keysOf(record)) await this.#watch.forget(key)
  }

  async #sourceOf(key: string, signal: AbortSignal): Promise<LayerSource | undefined> {
    const { containers, recordOf, layoutOf } = this.#context
    const record = recordOf(key.slice(0, key.indexOf(".")))
    const member = record?.members.find((one) => keyOf(record, one) === key)
    const container = member?.layer && (await containers.find(member.container, signal))
    if (!record || !member?.layer || !container) return undefined
    const { mounted, links, copies } = member.layer
    return {
      container,
      service: member.name,
      spec: {
        about: record.about,
        image: member.image,
        ordinary: { scratch: mounted, caches: [], layer: { links } },
      },
      image: await layoutOf(member.image, signal),
      otherChanges: async () =>
        (await Promise.all(copies.map((copy) => this.#writtenIn(copy, record, signal)))).flat(),
    }
  }

  async #writtenIn(
    { source, target }: { readonly source: string; readonly target: string },
    { about, digest, createdAt }: GroupRecord,
    signal: AbortSignal,
  ): Promise<readonly FileChange[]> {
    if (!lstatSync(source).isDirectory()) return []
    const { tree } = await this.#context.artifactOf(digest, signal)
    const committed = join(tree, relative(join(folderOf(this.#context.dir, about.instance), "tree"), source))
    const changes: FileChange[] = []
    await visitTree(source, (file) => {
      const path = relative(source, file)
      if ((lstatSync(onDisk(file), { throwIfNoEntry: false })?.mtimeMs ?? 0) > createdAt)
        changes.push({
          path: posix.join(target, path),
          what: existsSync(join(committed, path)) ? "changed" : "added",
        })
    })
    return changes
  }
}

/** No instance has a dot in its ID. */
const keyOf = ({ about }: GroupRecord, { name }: Member): string => `${about.instance}.${name}`

const keysOf = (record: GroupRecord): readonly string[] =>
  record.members.flatMap((member) => (member.layer ? keyOf(record, member) : []))
