// Builds the images of a commit's Compose files, which together are one artifact.
import { existsSync } from "node:fs"
import { lstat, readFile, realpath, rm, writeFile } from "node:fs/promises"
import { basename, dirname, join, relative } from "node:path"
import { canonicalJson } from "../../core/model/canonical-json.ts"
import { type ComposeBuild, type ComposeImage, containerFolder } from "../../core/model/compose/model.ts"
import { assigned, type ComposeValues, lookupFor, overridesFor } from "../../core/model/compose/values.ts"
import type { Digest } from "../../core/model/ids.ts"
import { errorText } from "../../lib/error-text.ts"
import { isWithin } from "../../lib/file-trees.ts"
import { groupDigest } from "../../lib/group-digest.ts"
import type { Artifacts } from "../../ports/artifacts.ts"
import type { BuildSpec, Built } from "../../ports/builder.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Images } from "../../ports/containers.ts"
import type { Provenances } from "../../ports/provenance.ts"
import type { ImageRegistry } from "../../ports/registry.ts"

export type GroupBuilderParts = {
  readonly containers: Images
  readonly artifacts: Artifacts
  readonly clock: Clock
  /** Records the origin of every image that is built here. */
  readonly provenances: Provenances
  readonly registry?: Pick<ImageRegistry, "loginForBase"> | undefined
  /** Throws, with the fix, unless this server can run releases of Compose files. */
  readonly requireGroups?: ((signal: AbortSignal) => Promise<void>) | undefined
}

type Job = {
  readonly parts: GroupBuilderParts
  readonly spec: BuildSpec
  /** The real path of the commit's files. */
  readonly tree: string
  readonly values: ComposeValues
  readonly log: (chunk: Uint8Array) => void
  readonly signal: AbortSignal
}

/** Throws with the name of the service whose image has failed. */
export async function buildGroup(
  parts: GroupBuilderParts,
  spec: BuildSpec & { readonly images: readonly ComposeImage[] },
  log: Job["log"],
  signal: AbortSignal,
): Promise<Built> {
  const { containers, artifacts, provenances } = parts
  await parts.requireGroups?.(signal)
  const job = {
    parts,
    spec,
    tree: await realpath(spec.workspace),
    values: { ...spec.variables, ...spec.secrets },
    log,
    signal,
  }
  const tree = await artifacts.add(job.tree)
  const byName = new Map<string, Digest>()
  const byDefinition = new Map<string, Digest>()
  await using cleanup = new AsyncDisposableStack()
  // No release owns the images of a build that fails.
  cleanup.defer(async () => {
    for (const image of new Set(byName.values()))
      if (!(await provenances.isPart(image)))
        await containers.removeImage(image, AbortSignal.timeout(60_000)).catch(() => undefined)
  })
  for (const source of spec.images) {
    const key = canonicalJson(
      source.build ? [source.build, source.defaults, overridesFor(source.name, job.values)] : source.image,
    )
    const digest =
      byDefinition.get(key) ??
      (await imageOf(source, job).catch((error: unknown) => {
        throw new Error(`the image of ${source.name} failed: ${errorText(error)}`, { cause: error })
      }))
    byDefinition.set(key, digest)
    byName.set(source.name, digest)
  }
  const images = await Promise.all(
    [...byName].map(async ([name, digest]) => ({ name, ...(await containers.image(digest, signal)) })),
  )
  const removed = images.find(({ id }) => id === undefined)
  if (removed)
    throw new Error(
      `the image of ${removed.name} was removed during the build; push a commit to build it again`,
    )
  const origin = { parts: Object.fromEntries(byName), tree: tree.digest }
  const digest = groupDigest(origin)
  await provenances.remember({
    ...origin,
    image: digest,
    builtFor: hostsIn(spec.images, job.values),
    commit: spec.commit,
    job: spec.job,
    network: spec.network,
    bases: spec.images.flatMap(({ name, build, image }) =>
      build || !image ? [] : { name: image, digest: byName.get(name) },
    ),
    engine: await containers.version(signal),
    builtAt: parts.clock.now(),
  })
  return {
    kind: "built",
    digest,
    bytes: [...new Map(images.map(({ id, bytes = 0 }) => [id, bytes])).values()].reduce(
      (sum, one) => sum + one,
      tree.bytes,
    ),
    image: {
      parts: origin.parts,
      workingFolder: "/",
      volumes: images.flatMap(({ name, volumes = [] }) =>
        volumes.map((path) => join("/", containerFolder(name, join("/", path)))),
      ),
    },
  }
}

/** A front end's bundle contains the addresses that its build was given, also in an uncommitted file. */
function hostsIn(images: readonly ComposeImage[], values: ComposeValues): readonly string[] {
  const texts = images.flatMap((service) => [
    ...assigned(service.build?.args ?? [], lookupFor(service, values).lookup).map(([, value]) => value),
    ...Object.values(overridesFor(service.name, values)),
    ...(service.build?.files ?? []).map(({ key }) => values[key] ?? ""),
  ])
  return [
    ...new Set(
      texts
        .join(" ")
        .toLowerCase()
        .match(/(?<=(?:http|ws)s?:\/\/)[a-z0-9.-]+(?![\w.:-]*@)/g),
    ),
  ]
}

async function imageOf(service: ComposeImage, job: Job): Promise<Digest> {
  const { parts, spec, log, signal } = job
  const { name, image = "", build } = service
  const note = (text: string): void => log(Buffer.from(`immunity: ${text}\n`))
  note(build ? `building ${name}` : `using ${image} for ${name}`)
  const loginFor = parts.registry?.loginForBase
  spec.onStep?.(build ? `Building ${name}` : `Getting ${image}`)
  if (!build) return parts.containers.adopt(image, { fresh: spec.fresh, loginFor }, signal)
  const { lookup, unset } = lookupFor(service, job.values)
  const variables = { ...Object.fromEntries(assigned(build.args, lookup)), ...overridesFor(name, job.values) }
  if (unset.size > 0)
    throw new Error(
      `its build arguments use ${[...unset].join(", ")}, which must have one value for all regions; set each, if only to an empty value, with immunity config set and without --region, and then push a commit`,
    )
  const context = await committed(build.context, job)
  await using cleanup = new AsyncDisposableStack()
  const secrets = await secretsOf(build, job)
  for (const { path, key } of build.files ?? [])
    await place(
      join(await committed(dirname(path), job), basename(path)),
      configured(key, path, job),
      cleanup,
    )
  const dockerfile = await dockerfileIn(context, build, job, cleanup)
  const { commit, priority, fresh, cacheSince, onStep } = spec
  const request = {
    ...{ context, dockerfile, variables, secrets, commit, priority, fresh, cacheSince, onStep, loginFor },
    target: build.target,
    network: build.network ?? spec.network,
    // A label with the commit would make every image new, although most commits change only one.
    isUnlabelled: true,
    cache: spec.cache && { ...spec.cache, name: `${spec.cache.name}.${name}` },
  }
  return await parts.containers.build(request, log, signal)
}

/** Its path in the context. The builder may rewrite the file, so it is restored for the next image. */
async function dockerfileIn(
  context: string,
  build: ComposeBuild,
  job: Job,
  cleanup: AsyncDisposableStack,
): Promise<string> {
  const file = build.inline === undefined ? await committed(build.dockerfile, job) : undefined
  const text = file === undefined ? (build.inline ?? "") : await readFile(file)
  const inContext =
    file !== undefined && isWithin(file, [context]) ? file : join(context, ".immunity.Dockerfile")
  await place(inContext, text, cleanup)
  return relative(context, inContext)
}

async function secretsOf(
  { secrets = [] }: ComposeBuild,
  job: Job,
): Promise<Readonly<Record<string, string>>> {
  const entries = secrets.map(async (secret) => [
    secret.id,
    "key" in secret
      ? configured(secret.key, `the secret ${secret.id}`, job)
      : await readFile(await committed(secret.path, job), "utf8"),
  ])
  return Object.fromEntries(await Promise.all(entries))
}

function configured(key: string, what: string, { values }: Job): string {
  const value = values[key]
  if (value !== undefined) return value
  throw new Error(
    `its build needs ${what}, which is not in the commit; store it for all regions with immunity config set APP --secret ${key} --reason WHY <FILE, and then push a commit`,
  )
}

/** Writes a file for one build. */
async function place(file: string, content: string | Buffer, cleanup: AsyncDisposableStack): Promise<void> {
  const found = await lstat(file).catch(() => undefined)
  if (found && !found.isFile())
    throw new Error(`${basename(file)} must be a plain file; remove it from the commit`)
  const before = found && (await readFile(file))
  await writeFile(file, content)
  cleanup.defer(() => (before ? writeFile(file, before) : rm(file)))
}

/** A committed link may lead to a file of this server. */
async function committed(path: string, { tree }: Job): Promise<string> {
  const found = existsSync(join(tree, path)) ? await realpath(join(tree, path)) : ""
  if (!isWithin(found, [tree]))
    throw new Error(`${path} is not in the commit; commit it, or correct the path`)
  return found
}
