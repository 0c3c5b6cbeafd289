import type { UnkeptFiles } from "../../../core/model/unkept-files.ts"
import type {
  Container,
  ContainerSpec,
  Containers,
  FileChange,
  FileFacts,
  OrdinaryContainer,
} from "../../../ports/containers.ts"
import type { ImageLayout } from "./image-layout.ts"
import { contentsOf, filesToInspect, foldersToList, type LayerContents } from "./layer-contents.ts"

export const longestLayerReading = 120_000

export type LayerSource = {
  readonly container: Container
  /** Its name in a group. */
  readonly service?: string | undefined
  readonly spec: Pick<ContainerSpec, "about" | "image" | "data"> & {
    readonly ordinary?: Pick<OrdinaryContainer, "scratch" | "caches" | "layer"> | undefined
  }
  /** The changes in mounts that are removed with the container, which the engine does not list. */
  readonly otherChanges?: (() => Promise<readonly FileChange[]>) | undefined
  readonly image: ImageLayout
  /** See `LayerChanges.atStartUp`. */
  readonly atStartUp?: ReadonlySet<string> | undefined
}

/** `unlinked`: the data files whose links the application has replaced with files. */
export type LayerReading = LayerContents & { readonly unlinked: UnkeptFiles["paths"] }

/** Asks the engine what a container has written into its private layer. */
export async function readLayer(
  containers: Containers,
  source: LayerSource,
  signal: AbortSignal,
): Promise<LayerReading> {
  const { container, spec, image, atStartUp } = source
  const { factsOf } = await containers.files(container.id, signal)
  const { scratch = [], caches = [], layer: { links = [] } = {} } = spec.ordinary ?? {}
  const layer = {
    changes: await changesOf(containers, source, signal),
    workingFolder: image.workingFolder,
    home: image.home,
    startedAt: container.startedAt,
    mounted: [...[...(spec.data ?? []), ...links].map(({ at }) => at), ...scratch, ...caches],
    runtimeFolders: [...image.runtimeFolders, ...image.missingCaches],
    atStartUp,
  }
  // One at a time, because an engine locks the container for each request.
  const files = new Map<string, FileFacts | undefined>()
  for (const path of filesToInspect(layer))
    await factsOf(path).then(
      (facts) => files.set(path, facts),
      // A file that the engine cannot describe is judged by its name.
      () => signal.throwIfAborted(),
    )
  const unlinked: UnkeptFiles["paths"][number][] = []
  for (const { at: path } of links) {
    const kind = (await factsOf(path))?.kind
    if (kind === "file" || kind === "sqlite") unlinked.push({ path, isFile: true, isUnlinked: true })
  }
  const shipped = new Map<string, readonly string[]>()
  const folders = foldersToList(layer, files)
  if (folders.length > 0)
    await containers.examine(
      spec.image,
      async ({ namesIn }) => {
        for (const folder of folders) shipped.set(folder, await namesIn(folder))
      },
      signal,
    )
  return { ...contentsOf(layer, files, shipped), unlinked }
}

export async function changesOf(
  containers: Containers,
  { container, otherChanges }: LayerSource,
  signal: AbortSignal,
): Promise<readonly FileChange[]> {
  const { changes } = await containers.files(container.id, signal)
  return [...(await changes()), ...((await otherChanges?.()) ?? [])]
}
