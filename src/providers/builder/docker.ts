import { lstat, readFile, realpath } from "node:fs/promises"
import { join, posix } from "node:path"
import type { Digest } from "../../core/model/ids.ts"
import { parseDockerfile } from "../../lib/dockerfile.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Artifacts, ArtifactTransfer, Trees } from "../../ports/artifacts.ts"
import { type Builder, type BuildSpec, type Built, staticSite } from "../../ports/builder.ts"
import type { Image, Images } from "../../ports/containers.ts"
import type { GroupArtifact } from "../../ports/group-engine.ts"
import type { Provenance, Provenances } from "../../ports/provenance.ts"
import type { ImageRegistry } from "../../ports/registry.ts"
import { type CommandParts, describeTimeout, runCommand } from "./command.ts"
import { buildGroup, type GroupBuilderParts } from "./group.ts"
import { writeSiteDockerfile } from "./site-dockerfile.ts"

export type DockerBuilderParts = CommandParts &
  GroupBuilderParts & {
    /** Receives images built here, and has those that CI built. */
    readonly registry?: Pick<ImageRegistry, "publish" | "take" | "loginForBase"> | undefined
  }

/** Runs the build's command, if any, and builds an image from the Dockerfile in its output folder. */
export function dockerBuilder(parts: DockerBuilderParts): Builder {
  return {
    forgetCache: (app, signal) => parts.containers.forgetCache(app, signal),
    makeRoom: (signal) => parts.containers.makeRoom(signal),
    async build(spec, log, signal): Promise<Built> {
      if (spec.image !== undefined) return taken(parts, spec, spec.image, log, signal)
      const ran = await runCommand(parts, spec, log, signal)
      if ("failed" in ran) return { kind: "failed", because: ran.failed }
      const timeout = AbortSignal.timeout(spec.timeout)
      try {
        const [{ images }, soon] = [spec, AbortSignal.any([signal, timeout])]
        return await (images
          ? buildGroup(parts, { ...spec, images }, log, soon)
          : image(parts, spec, ran.output, log, soon))
      } catch (error) {
        if (timeout.aborted) return { kind: "failed", because: describeTimeout("the image build", spec) }
        return { kind: "failed", because: errorText(error) }
      }
    },
  }
}

/** Imports an image built by CI. Its revision label must match the commit. */
async function taken(
  parts: DockerBuilderParts,
  spec: BuildSpec,
  address: string,
  log: (chunk: Uint8Array) => void,
  signal: AbortSignal,
): Promise<Built> {
  const { containers, registry, provenances } = parts
  const { commit, job, workspace } = spec
  if (!registry) return failed("this server is not configured to pull from a registry")
  const soon = AbortSignal.any([signal, AbortSignal.timeout(spec.timeout)])
  try {
    const { image: digest, copy } = await registry.take(address, soon)
    const found = await containers.image(digest, soon)
    const labelledCommit = found?.labels[revisionLabel]
    const objection =
      labelledCommit === commit
        ? objectionToVolumes(spec, found?.volumes)
        : `${address} ${labelMismatch(labelledCommit, commit)}`
    if (!found || objection !== undefined) {
      await containers.removeImage(digest, soon)
      return failed(objection ?? `the container engine cannot find ${address} after pulling it`)
    }
    const tree = await parts.artifacts.add(workspace)
    await provenances.remember({
      image: digest,
      commit,
      job,
      tree: tree.digest,
      network: "none",
      bases: [],
      engine: await containers.version(soon),
      builtAt: parts.clock.now(),
      registry: copy,
    })
    log(Buffer.from(`CI built ${address}\n`))
    return builtAs(spec, digest, found)
  } catch (error) {
    return failed(errorText(error))
  }
}

const builtAs = (
  { dockerfile }: BuildSpec,
  digest: Digest,
  { bytes, volumes, workingFolder }: Image,
): Built => ({
  kind: "built",
  digest,
  bytes,
  ...(dockerfile !== undefined && {
    image: {
      volumes: volumes.map((path) => posix.resolve("/", path)),
      workingFolder: posix.resolve("/", workingFolder),
    },
  }),
})

const revisionLabel = "org.opencontainers.image.revision"

const labelMismatch = (labelledCommit: string | undefined, commit: string): string =>
  labelledCommit === undefined
    ? `has no commit label; build it with --label ${revisionLabel}=${commit}`
    : `is labelled with commit ${labelledCommit}, expected ${commit}`

const objectionToVolumes = (
  { dockerfile }: BuildSpec,
  volumes: readonly string[] = [],
): string | undefined =>
  volumes.length === 0 || dockerfile !== undefined
    ? undefined
    : `the image declares VOLUME ${volumes.join(", ")}, whose data would be lost with each instance. Outside Kubernetes, set build.dockerfile to keep it. Otherwise remove that line and ` +
      "list persistent folders in immunity.yaml, relative to the working directory, as in run: { data } (use /tmp for temporary files)"

async function image(
  parts: DockerBuilderParts,
  containerSpec: BuildSpec,
  output: string,
  log: (chunk: Uint8Array) => void,
  signal: AbortSignal,
): Promise<Built> {
  const { containers } = parts
  if (containerSpec.site)
    await writeSiteDockerfile(
      output,
      containerSpec.site.root,
      containerSpec.variables?.[staticSite.imageVariable],
    )
  const { dockerfile } = containerSpec
  const file = join(output, dockerfile ?? "Dockerfile")
  // A link could lead to a file of this server.
  if ((await realpath(file).catch(() => undefined)) !== file || !(await lstat(file)).isFile())
    return failed(
      `there is no ${dockerfile ?? "Dockerfile"} in ${containerSpec.output} at this commit; add one, or correct ${dockerfile === undefined ? "build.output" : "build.dockerfile"}`,
    )
  const tree = await parts.artifacts.add(output)
  const { commit, origin, network, priority, variables, secrets, target, onStep } = containerSpec
  const { fresh, cacheSince, cache } = containerSpec
  const spec = { context: output, dockerfile, commit, origin, network, priority, variables, secrets }
  const digest = await containers.build(
    { ...spec, target, fresh, cacheSince, cache, onStep, loginFor: parts.registry?.loginForBase },
    log,
    signal,
  )
  const built = await containers.image(digest, signal)
  if (!built) return failed(`the container engine cannot find ${digest} after building it`)
  const objection = objectionToVolumes(containerSpec, built.volumes)
  if (objection !== undefined) {
    await containers.removeImage(digest, signal)
    return failed(objection)
  }
  const known: Provenance = {
    image: digest,
    commit,
    job: containerSpec.job,
    tree: tree.digest,
    command: containerSpec.command,
    network,
    bases: await basesOf(containers, await readFile(file, "utf8"), signal),
    engine: await containers.version(signal),
    builtAt: parts.clock.now(),
  }
  await parts.provenances.remember(known)
  await published(parts, known, log, signal)
  return builtAs(containerSpec, digest, built)
}

/**
 * A registry outage does not fail the build: the push is retried on demand, or the image is sent directly.
 */
async function published(
  { registry }: DockerBuilderParts,
  known: Provenance,
  log: (chunk: Uint8Array) => void,
  signal: AbortSignal,
): Promise<void> {
  if (!registry) return
  const reported = await registry.publish(known, signal).then(
    (copy) => copy && `pushed to ${copy.repository}@${copy.manifest}`,
    (error: unknown) =>
      `NOT PUSHED; this server will send the image directly to other servers: ${errorText(error)}`,
  )
  if (reported !== undefined) log(Buffer.from(`${reported}\n`))
}

/** Base images that a Dockerfile names, without its own stages, which the engine does not know. */
function basesOf(containers: Images, dockerfile: string, signal: AbortSignal): Promise<Provenance["bases"]> {
  const names = parseDockerfile(dockerfile).flatMap(({ keyword, words }) =>
    keyword === "FROM" ? words.slice(0, 1) : [],
  )
  return Promise.all(
    [...new Set(names)].map(async (name) => ({
      name,
      digest: name === "scratch" ? undefined : await containers.meaning(name, signal),
    })),
  )
}

/**
 * Why an image may not run on this server: it must be built from a known commit, here or on the server that
 * sent it.
 */
export function objectionTo(
  provenances: Provenances,
  containers: Images,
  registry?: Pick<ImageRegistry, "pull"> | undefined,
): (image: Digest, signal: AbortSignal) => Promise<string | undefined> {
  return async (image, signal) => {
    const origin = await provenances.of(image)
    if (!origin)
      return `the image ${image} cannot run because this server has no provenance for it; push a commit to build a new release`
    if (await containers.image(image, signal)) return undefined
    const gone = `the image ${image} is no longer on this server`
    if (!origin.registry || !registry) return `${gone}; push a commit to build a new release`
    return registry.pull(origin, signal).then(
      () => undefined,
      (error: unknown) => `${gone}, and ${errorText(error)}`,
    )
  }
}

/** The images and the tree of a release of Compose files. Throws unless all of it is on this server. */
export function groupArtifacts(
  provenances: Provenances,
  containers: Images,
  folderOf: (tree: Digest) => Promise<string>,
): (digest: Digest, signal: AbortSignal) => Promise<GroupArtifact> {
  return async (digest, signal) => {
    const { parts: images, tree, builtFor = [] } = (await provenances.of(digest)) ?? {}
    if (!images || !tree)
      throw new Error(
        `the release ${digest} cannot run because this server has no provenance for it; push a commit to build a new release`,
      )
    for (const [name, image] of Object.entries(images))
      if (!(await containers.image(image, signal)))
        throw new Error(
          `the image of ${name} is no longer on this server; push a commit to build a new release`,
        )
    return { images, builtFor, tree: await realpath(await folderOf(tree)) }
  }
}

/**
 * The addresses under which nodes of a cluster fetch images. An image that could not be pushed after its
 * build is pushed now.
 */
export function addressesIn(
  provenances: Provenances,
  registry: Pick<ImageRegistry, "publish">,
): (image: Digest, signal: AbortSignal) => Promise<string> {
  return async (image, signal) => {
    const origin = await provenances.of(image)
    if (!origin)
      throw new Error(
        `this server has no provenance for the image ${image}; push a commit to build a new release`,
      )
    const copy = origin.registry ?? (await registry.publish(origin, signal))
    if (!copy)
      throw new Error(`the image ${image} has not been pushed to a registry; configure one with --registry`)
    return `${copy.repository}@${copy.manifest}`
  }
}

/** The source trees of images, by the image's digest, for tests that run beside the containers. */
export function treesOfImages(
  provenances: Provenances,
  artifacts: Artifacts & Pick<ArtifactTransfer, "has">,
): Trees {
  return {
    async lacks(image) {
      const known = await provenances.of(image)
      return known !== undefined && !(await artifacts.has(known.tree))
    },
    async copy(image, folder) {
      const known = await provenances.of(image)
      if (!known)
        throw new Error(`the image ${image} was not built on this server; its tests cannot run here`)
      await artifacts.copy(known.tree, folder)
    },
  }
}

const failed = (because: string): Built => ({ kind: "failed", because })
