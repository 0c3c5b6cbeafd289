import type { Digest } from "../../../core/model/ids.ts"
import { describeService, majorOf, type ServiceDefinition, splitImage } from "../../../core/model/services.ts"
import { errorText } from "../../../lib/error-text.ts"
import { containersOf } from "../containers.ts"
import type { ImageSoftware, ServiceServer, Storage } from "../records.ts"
import { engineVersionIn } from "../software.ts"
import { provenanceOf } from "./mounted-files.ts"
import { type ContainerSettings, keptFolders, officialImageOf } from "./settings.ts"

type Search = {
  readonly definition: ServiceDefinition
  readonly settings: ContainerSettings
  /** The release that has the image of a service with a build, and the folder that knows that release. */
  readonly release: { readonly digest: Digest; readonly artifactsIn: string } | undefined
  /** Storage whose image is to be used again, if the definition still names it. */
  readonly origin?: Pick<Storage, "definition" | "software"> | undefined
  /** Takes the image that the release or the tag has now. A tag without a version never moves existing data. */
  readonly refreshes?: boolean | undefined
  readonly signal: AbortSignal
}

/** Finds the image of a Compose service, and decides which of its folders are kept. */
export async function findComposeImage(server: ServiceServer, search: Search): Promise<ImageSoftware> {
  const { definition, settings, signal } = search
  const containers = await containersOf(server)
  const failures: string[] = []
  for (const { reference, pull } of await candidatesFor(search)) {
    if (pull === "always" || (pull === "if-missing" && !(await containers.image(reference))))
      await containers.pull(reference, signal).catch((error: unknown) => failures.push(errorText(error)))
    signal.throwIfAborted()
    const image = await containers.image(reference)
    if (!image) continue
    const { id, env, pulledAs } = image
    const dataFolder = officialImageOf(definition)?.dataFolder({ ...env, ...settings.env })
    const mounted = settings.mounts.flatMap(({ kind, target }) => (kind === "data" ? [] : target))
    const declared = settings.mounts.flatMap(({ kind, target }) => (kind === "data" ? target : []))
    const volumes = keptFolders(image.volumes, [...declared, ...(dataFolder ? [dataFolder] : [])])
    return {
      ...{ kind: "image", id, env, pulledAs },
      volumes: volumes.filter((path) => !mounted.includes(path)),
      version: definition.engine && (await engineVersionIn(containers, id, definition, signal)),
    }
  }
  throw new Error(
    definition.compose === "built"
      ? "its image is not on this server; push a commit to build a new release"
      : `${describeService(definition)} cannot be pulled: ${failures.at(-1) ?? "the container engine cannot find it"}`,
  )
}

type Candidate = { readonly reference: string; readonly pull: "never" | "if-missing" | "always" }

async function candidatesFor({
  definition,
  settings,
  release,
  origin,
  refreshes,
}: Search): Promise<readonly Candidate[]> {
  const { image = "", engine, compose } = definition
  const isSame = origin?.definition.image === image && origin.definition.compose === compose
  const former = isSame && origin.software.kind === "image" ? origin.software : undefined
  const present: readonly Candidate[] = former ? [{ reference: former.id, pull: "never" }] : []
  if (compose === "built") {
    const provenance =
      release && (await provenanceOf(release.artifactsIn, release.digest).catch(() => undefined))
    const part = provenance?.parts?.[settings.names[0] ?? ""]
    const built: readonly Candidate[] = part ? [{ reference: part, pull: "never" }] : []
    return refreshes ? built : [...present, ...built]
  }
  const { repository, tag } = splitImage(image)
  const floats = !/^\D*\d/.test(tag.replace(/(alpine|ubi|ol)[\d.]+/, ""))
  if (!former || (refreshes && !floats))
    return [{ reference: image, pull: refreshes ? "always" : "if-missing" }]
  const sameMajor =
    floats && engine && former.version
      ? `${repository}:${majorOf(engine, former.version)}${tag === "latest" ? "" : `-${tag}`}`
      : undefined
  const others = [former.pulledAs, sameMajor, image].filter((reference) => reference !== undefined)
  return [...present, ...others.map((reference) => ({ reference, pull: "if-missing" as const }))]
}
