import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import type { Readable } from "node:stream"
import type { Digest } from "../../core/model/ids.ts"
import { parseDockerfile } from "../../lib/dockerfile.ts"
import type { BuildVariables } from "../../ports/builder.ts"
import type { ImageSpec } from "../../ports/containers.ts"
import { BuildLine, digestOf, InspectedImage, isImageReference, read } from "./api-schemas.ts"
import { explainFailure, pullBaseImages, refreshBaseImages } from "./base-images.ts"
import { contextPaths, packContext } from "./build-context.ts"
import { buildFeatures } from "./build-features.ts"
import { withSupportedFlags } from "./build-flags.ts"
import { checkIsolation, imageProblem, type LocalImage } from "./build-isolation.ts"
import { memoryLimit, parametersFor, withinLimits } from "./build-limits.ts"
import { withBuildVariables } from "./build-secrets.ts"
import { portableDockerfile, stepsIn, withCacheKey } from "./build-stages.ts"
import { type Syntax, syntaxOf, withSyntax } from "./build-syntax.ts"
import { needsBuildKit, traceReader } from "./buildkit.ts"
import { EngineApi } from "./engine-api.ts"
import { EngineRefused, open } from "./wire.ts"

/** Builds the image that `docker build` would make of a folder, or throws. */
export async function buildImage(
  socket: string,
  spec: ImageSpec & BuildVariables & { readonly onBuildKit?: () => void },
  log: (chunk: Uint8Array) => void,
  signal: AbortSignal,
): Promise<Digest> {
  const { context, dockerfile = "Dockerfile", network, variables, onStep } = spec
  const api = new EngineApi(socket)
  const features = await buildFeatures(api, signal)
  const args = { ...features.platform, ...variables }
  const written = await readFile(join(context, dockerfile), "utf8")
  const note = (text: string): void => log(Buffer.from(`immunity: ${text}\n`))
  const asked = syntaxOf(written, {
    file: dockerfile,
    network: features.hasBuildKit ? network : "allowed",
    given: variables?.BUILDKIT_SYNTAX,
  })
  const hasOwnSyntax = features.hasBuildKit && asked?.isOfficial === false
  const secretIds = Object.keys({ ...variables, ...spec.secrets })
  const { text: portable, target } = hasOwnSyntax
    ? { text: written, target: spec.target }
    : portableDockerfile(written, { file: dockerfile, target: spec.target, args, secretIds })
  const { text, warnings } = withSupportedFlags(portable, dockerfile, features)
  for (const warning of warnings) note(`warning: ${warning}`)
  const instructions = parseDockerfile(text)
  // Only root can limit BuildKit's memory and CPU, so it builds only what the classic builder cannot.
  const isBuildKit = hasOwnSyntax || (features.hasBuildKit && instructions.some(needsBuildKit))
  if (isBuildKit) spec.onBuildKit?.()
  const interpreter =
    asked && isBuildKit ? await obtainInterpreter(socket, asked, spec, note, signal) : undefined
  if (asked && !isBuildKit)
    note(
      `${asked.image} is not used, because ${features.hasBuildKit ? "the engine's own builder understands every instruction" : "this engine has no BuildKit"}`,
    )
  const heredoc = instructions.find(({ hasHeredoc }) => hasHeredoc)
  if (heredoc && !features.hasHeredocs && !interpreter)
    throw new Error(
      `${dockerfile}, line ${heredoc.line}: this engine's builder cannot run a here-document; ${features.hasBuildKit ? 'add "# syntax=docker/dockerfile:1" as the first line, ' : ""}move its text to a file, use Docker 23 or Podman 4.8 or later, or build the image in CI (build.by: ci)`,
    )
  // Of several cached layers, Docker takes the newest, and Podman any.
  const cacheKey = features.isPodman ? spec.cacheSince : undefined
  const sent = isBuildKit
    ? withSyntax(text, interpreter)
    : cacheKey === undefined
      ? text
      : withCacheKey(text, cacheKey)
  if (sent !== written) await writeFile(join(context, dockerfile), sent)
  const missing = new Set<string>()
  const present = new Map<string, LocalImage>()
  const check = (): Promise<void> =>
    checkIsolation(instructions, {
      file: dockerfile,
      network,
      args,
      async findImage(reference) {
        const found = await findImage(api, reference, signal)
        if (found) present.set(reference, found)
        else if (isImageReference(reference)) missing.add(reference)
        return found
      },
    })
  await check()
  if (spec.fresh) await refreshBaseImages(socket, present, spec, log, signal)
  const failures = await pullBaseImages(socket, missing, { ...spec, isBuildKit }, signal)
  if (missing.size > 0 || spec.fresh) await check()
  const paths = await contextPaths(context, dockerfile, features.isPodman)
  const epoch = fixedEpochOf(spec)
  const date = epoch ?? Math.floor(Date.now() / 1_000)
  const upload = interpreter === undefined ? undefined : () => packContext(context, paths, date)
  const limits = { memory: memoryLimit(), isLowPriority: spec.priority === "low", isBuildKit }
  const image = await withBuildVariables(
    spec,
    instructions,
    { socket, features, hasOwnSyntax, upload, signal },
    (parameters, secretFiles) => {
      const tar = upload ? undefined : packContext(context, [...paths, ...secretFiles], date)
      return withinLimits(limits, signal, (limit) =>
        build(
          socket,
          tar,
          {
            ...query(epoch),
            ...parametersFor(limits),
            ...(network === "none" && features.withoutNetwork),
            ...(spec.fresh && { nocache: "true" }),
            ...(isBuildKit && { version: "2" }),
            dockerfile,
            ...(target !== undefined && { target }),
            ...parameters,
          },
          (chunk) => {
            log(chunk)
            if (onStep) for (const step of stepsIn(Buffer.from(chunk).toString())) onStep(step)
          },
          limit,
        ),
      ).catch((error: unknown) => {
        throw explainFailure(error, failures)
      })
    },
  )
  // A base image that has just been pulled brings its own variables and ONBUILD instructions.
  await check()
  const labels = labelsOf(spec)
  return labels === undefined ? image : labelled(socket, image, labels, signal)
}

/** Undefined if Docker's own image cannot be pulled: the engine's parser then reads the file, as on a server without internet. */
async function obtainInterpreter(
  socket: string,
  { image, isOfficial }: Syntax,
  spec: ImageSpec,
  note: (text: string) => void,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (!isImageReference(image))
    throw new Error(`"# syntax=${image}" names no image; write one such as docker/dockerfile:1`)
  const found = await findImage(new EngineApi(socket), image, signal)
  const problem = imageProblem(image, found)
  if (problem) throw new Error(`"# syntax=${image}": ${problem}`)
  const [failure] = found
    ? []
    : await pullBaseImages(socket, [image], { loginFor: spec.loginFor, isBuildKit: true }, signal)
  if (failure === undefined) return image
  if (!isOfficial)
    throw new Error(`${failure}; correct the line "# syntax=", or pull the image on the server`)
  note(`warning: ${failure}; the engine's own parser reads the file instead`)
  return undefined
}

/**
 * A separate step, because Podman writes labels given beside a Dockerfile in random order, which changes the
 * image's digest.
 */
async function labelled(
  socket: string,
  image: Digest,
  labels: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<Digest> {
  const folder = await mkdtemp(join(tmpdir(), "immunity-labels-"))
  try {
    const words = Object.entries(labels).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    const dockerfile = `FROM ${image.slice("sha256:".length)}\nLABEL ${words.join(" ")}\n`
    await writeFile(join(folder, "Dockerfile"), dockerfile)
    return await build(socket, packContext(folder, ["Dockerfile"], 0), query(0), () => undefined, signal)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

async function build(
  socket: string,
  tar: Readable | undefined,
  parameters: Readonly<Record<string, string>>,
  log: (chunk: Uint8Array) => void,
  signal: AbortSignal,
): Promise<Digest> {
  try {
    const response = await open(socket, {
      method: "POST",
      path: "/build",
      query: parameters,
      ...(tar && { tar }),
      signal,
    })
    let id: string | undefined
    const readTrace = traceReader()
    for await (const line of createInterface({ input: response })) {
      if (line.trim() === "") continue
      const output = read(BuildLine, JSON.parse(line))
      if (output.stream) log(Buffer.from(output.stream))
      if (output.error) throw new Error(output.error.trim())
      if (typeof output.aux === "string") log(readTrace(output.aux))
      else id = output.aux?.ID ?? id
    }
    if (id === undefined)
      throw new Error("the container engine finished the build without reporting an image ID")
    return digestOf(id)
  } finally {
    tar?.destroy()
  }
}

/** Web servers derive ETags from a file's date, so that of a release is fixed only on request. */
function fixedEpochOf({ commit, variables }: ImageSpec & BuildVariables): number | undefined {
  const given = variables?.SOURCE_DATE_EPOCH
  if (!given) return commit === undefined ? 0 : undefined
  if (/^\d{1,10}$/.test(given)) return Number(given)
  throw new Error(`SOURCE_DATE_EPOCH must be a number of seconds since 1970, not "${given}"`)
}

async function findImage(
  api: EngineApi,
  reference: string,
  signal: AbortSignal,
): Promise<LocalImage | undefined> {
  if (!isImageReference(reference)) return undefined
  try {
    const { RepoTags, RepoDigests, Config } = await api.call(InspectedImage, {
      method: "GET",
      path: `/images/${reference}/json`,
      signal,
    })
    return {
      names: [...(RepoTags ?? []), ...(RepoDigests ?? [])],
      env: Config.Env ?? [],
      onBuild: Config.OnBuild ?? [],
    }
  } catch (error) {
    // Besides 404, engines respond with 400 or 500 to a malformed name, which a build cannot use either.
    if (error instanceof EngineRefused) return undefined
    throw error
  }
}

/**
 * Labels of the OCI image specification. The creation date is the commit's, since the time of the build would
 * change the image's digest.
 */
function labelsOf({ commit, origin, isUnlabelled }: ImageSpec): Readonly<Record<string, string>> | undefined {
  if (commit === undefined || isUnlabelled) return undefined
  const { source, committedAt } = origin ?? {}
  return {
    "org.opencontainers.image.revision": commit,
    "org.opencontainers.image.version": commit.slice(0, 7),
    ...(source === undefined ? {} : { "org.opencontainers.image.source": source }),
    ...(committedAt === undefined
      ? {}
      : { "org.opencontainers.image.created": new Date(committedAt).toISOString() }),
  }
}

const query = (epochSeconds: number | undefined): Readonly<Record<string, string>> => ({
  // The option's name in Podman.
  ...(epochSeconds !== undefined && { timestamp: String(epochSeconds) }),
  rm: "true",
  forcerm: "true",
})
