// Gives storage the settings that a release asks for.
import { randomUUID } from "node:crypto"
import { join } from "node:path"
import type { ServiceSpec } from "../../../core/model/services.ts"
import { errorText } from "../../../lib/error-text.ts"
import type { ImageSoftware, LocalService, ServiceRecord, Storage } from "../records.ts"
import { findComposeImage } from "./image.ts"
import { commitFiles, copyReadable, filesIn, readCommitted, writeFiles } from "./mounted-files.ts"
import {
  type AppliedContainer,
  type ContainerSettings,
  namesAfter,
  officialImageOf,
  settingsFrom,
  startOf,
  type WantedContainer,
} from "./settings.ts"

/** The record keeps only the values that the container gets. Without a source, it keeps the earlier settings. */
export function withSpec(record: ServiceRecord, { inputs, ...spec }: ServiceSpec): ServiceRecord {
  if (!inputs || !spec.source) return { ...record, spec }
  const from = { ...spec.source, takenNames: inputs.takenNames }
  try {
    const { secrets, ...settings } = settingsFrom(spec.definition, inputs, record.password)
    return {
      ...record,
      spec,
      wanted: { ...from, settings },
      secrets: [...new Set([...(record.secrets ?? []), ...secrets])],
    }
  } catch (error) {
    return { ...record, spec, wanted: { ...from, problem: errorText(error) } }
  }
}

export function wantedOf({
  record,
}: LocalService): WantedContainer & { readonly settings: ContainerSettings } {
  const { wanted } = record
  if (!wanted) throw new Error("no release has declared its settings; deploy one whose Compose file has it")
  if ("problem" in wanted) throw new Error(wanted.problem)
  return wanted
}

/** The wanted settings as they would be in effect with an image that sets `imageEnv`. */
export async function describeWanted(
  service: LocalService,
  imageEnv: ImageSoftware["env"] = {},
): Promise<Omit<AppliedContainer, "filesId">> {
  const { settings, release, digest } = wantedOf(service)
  const { committed, fileAt } = await readCommitted(settings, commitFiles(service.agentDir, digest))
  const login = officialImageOf(service.record.spec.definition)?.loginOf(startOf(settings, imageEnv, fileAt))
  return { ...settings, release, committed, login }
}

type Options = {
  /** The storage that has had the data so far. */
  readonly origin: Storage | undefined
  /** The mounted files of `origin`, from a backup. Its settings then apply instead of the wanted ones. */
  readonly savedFiles?: string | undefined
  readonly refreshes?: boolean | undefined
}

/** Finds the image, and writes the mounted files into a folder of storage. Those in effect there stay as they are. */
export async function prepareContainer(
  service: LocalService,
  folder: string,
  { origin, savedFiles, refreshes }: Options,
  signal: AbortSignal,
): Promise<{ readonly software: ImageSoftware; readonly container: AppliedContainer }> {
  const data = join(folder, "data")
  if (savedFiles !== undefined && origin?.container) {
    await copyReadable(savedFiles, filesIn(data, origin.container))
    return {
      software: await imageFor(service, origin.container, { origin }, signal),
      container: origin.container,
    }
  }
  const { settings, digest, takenNames } = wantedOf(service)
  const software = await imageFor(service, settings, { origin, refreshes }, signal)
  const container = {
    ...(await describeWanted(service, software.env)),
    names: namesAfter(origin?.container?.names ?? [], settings.names, takenNames),
    filesId: randomUUID(),
  }
  await writeFiles(filesIn(data, container), settings, commitFiles(service.agentDir, digest))
  return { software, container }
}

export const imageFor = (
  service: LocalService,
  settings: ContainerSettings,
  { origin, refreshes }: Options,
  signal: AbortSignal,
  definition: Storage["definition"] = service.record.spec.definition,
): Promise<ImageSoftware> => {
  const { agentDir: artifactsIn, record } = service
  const release = record.wanted && { digest: record.wanted.digest, artifactsIn }
  return findComposeImage(service, { definition, settings, release, origin, refreshes, signal })
}
