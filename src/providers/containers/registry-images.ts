import { mkdir, readFile, rm } from "node:fs/promises"
import { join } from "node:path"
import { Type } from "typebox"
import type { Digest } from "../../core/model/ids.ts"
import { writeAtomically } from "../../lib/atomic-file.ts"
import type { Image, Images, RegistryCopy, RegistryLogin } from "../../ports/containers.ts"
import { read } from "./api-schemas.ts"
import { readFromRegistry } from "./registry-client.ts"

const maybe = <T extends Parameters<typeof Type.Union>[0][number]>(type: T) =>
  Type.Optional(Type.Union([type, Type.Null()]))
const Reference = Type.Object({ digest: Type.String({ pattern: "^sha256:[0-9a-f]{64}$" }) })
const Platform = Type.Object({ os: Type.String(), architecture: Type.String() })
const Manifest = Type.Object({
  config: Type.Optional(Reference),
  manifests: Type.Optional(
    Type.Array(Type.Intersect([Reference, Type.Object({ platform: maybe(Platform) })])),
  ),
})
const Configuration = Type.Object({
  config: maybe(
    Type.Object({
      Labels: maybe(Type.Record(Type.String(), Type.String())),
      Volumes: maybe(Type.Record(Type.String(), Type.Unknown())),
      WorkingDir: maybe(Type.String()),
    }),
  ),
})

/**
 * Images that stay in their registry, for an agent without an engine whose instances are pods. Only their
 * descriptions are read, and kept in `dir`.
 */
export function registryImages({ dir }: { readonly dir: string }): Images {
  const fileOf = (digest: Digest) => join(dir, `${digest.replace(":", "-")}.json`)
  const take = async (from: RegistryCopy, login: RegistryLogin | undefined, signal: AbortSignal) => {
    const image = await describe(from, login, signal)
    await mkdir(dir, { recursive: true, mode: 0o700 })
    // Applications may take one image at the same time, and none may read half of its description.
    await writeAtomically(fileOf(image.id), JSON.stringify(image), { concurrent: true, sync: "none" })
    return image.id
  }
  return {
    version: async () => "no engine",
    take,
    async pull(digest, from, login, signal) {
      const found = await take(from, login, signal)
      if (found === digest) return
      await rm(fileOf(found), { force: true })
      throw new Error(
        `${from.repository}@${from.manifest} resolves to ${found}, expected ${digest}; the image was rejected`,
      )
    },
    async image(digest) {
      const text = await readFile(fileOf(digest), "utf8").catch(() => undefined)
      return text === undefined ? undefined : (JSON.parse(text) as Image)
    },
    async removeImage(digest) {
      return rm(fileOf(digest)).then(
        () => true,
        () => false,
      )
    },
    forgetCache: async () => undefined,
    makeRoom: async () => undefined,
    tagged: async () => () => true,
    imageRemovals: () => 0,
    meaning: async () => undefined,
    build: withoutEngine,
    adopt: withoutEngine,
    push: withoutEngine,
    save: withoutEngine,
    load: withoutEngine,
  }
}

const withoutEngine = async (): Promise<never> => {
  throw new Error(
    "this server cannot build images (--engine none); build them in CI and set build: { by: ci } in immunity.yaml",
  )
}

/** Reads the labels of an image. One for several platforms has the same on each. */
async function describe(
  { repository, manifest: digest }: RegistryCopy,
  login: RegistryLogin | undefined,
  signal: AbortSignal,
): Promise<Image> {
  const send = (kind: "manifests" | "blobs", of: string) =>
    readFromRegistry({ repository, kind, digest: of }, login, signal)
  const manifest = async (of: string) => read(Manifest, await send("manifests", of), "the registry's")
  const first = await manifest(digest)
  const images = (first.manifests ?? []).filter(({ platform }) => platform?.os === "linux")
  const own = images.find(({ platform }) => platform?.architecture === architecture) ?? images[0]
  const { config } = own ? await manifest(own.digest) : first
  if (!config) throw new Error(`${repository}@${digest} contains no Linux image`)
  const { config: settings } = read(Configuration, await send("blobs", config.digest), "the registry's")
  return {
    id: config.digest as Digest,
    // Nothing of it is on this machine.
    bytes: 0,
    volumes: Object.keys(settings?.Volumes ?? {}),
    workingFolder: settings?.WorkingDir || "/",
    labels: settings?.Labels ?? {},
  }
}

const architecture = process.arch === "x64" ? "amd64" : process.arch
