import { mkdir, readdir, readFile, rm } from "node:fs/promises"
import { join } from "node:path"
import { Type } from "typebox"
import { Value } from "typebox/value"
import type { Digest } from "../../core/model/ids.ts"
import { writeAtomically } from "../../lib/atomic-file.ts"
import { composeNamePattern } from "../../ports/compose-schemas.ts"
import type { Provenance, Provenances } from "../../ports/provenance.ts"

const digest = Type.String({ pattern: "^sha256:[0-9a-f]{64}$" })
/** A host and a path, by which the image can be fetched from a registry. */
const repositoryForm = "^[a-zA-Z0-9.-]+(:[0-9]{1,5})?(/[a-z0-9]+([._-]+[a-z0-9]+)*)+$"
const text = Type.String({ maxLength: 20_000 })
const ProvenanceSchema = Type.Object(
  {
    image: digest,
    parts: Type.Optional(
      Type.Record(Type.String({ pattern: composeNamePattern }), digest, {
        additionalProperties: false,
        minProperties: 1,
      }),
    ),
    builtFor: Type.Optional(Type.Array(text)),
    commit: Type.String({ pattern: "^[0-9a-f]{40,64}$" }),
    job: Type.String({ pattern: "^[a-z0-9][a-zA-Z0-9._-]{0,150}$" }),
    tree: digest,
    command: Type.Optional(text),
    network: Type.Union([Type.Literal("none"), Type.Literal("allowed")]),
    bases: Type.Array(Type.Object({ name: text, digest: Type.Optional(digest) }), { maxItems: 100 }),
    engine: text,
    builtAt: Type.Number(),
    registry: Type.Optional(
      Type.Object({ repository: Type.String({ pattern: repositoryForm, maxLength: 255 }), manifest: digest }),
    ),
  },
  { additionalProperties: false },
)

/** Stores one file an image, `<digest>.json`, in a folder that only the agent's owner can read. */
export function provenancesIn(dir: string): Provenances {
  const read = (reported: string): Provenance => {
    const output: unknown = JSON.parse(reported)
    if (Value.Check(ProvenanceSchema, output)) return output as Provenance
    const [first] = Value.Errors(ProvenanceSchema, output)
    throw new Error(`invalid image provenance: ${first?.instancePath} ${first?.message}`)
  }
  const all = async (): Promise<readonly Provenance[]> => {
    const names = (await readdir(dir).catch(() => [])).filter((name) => name.endsWith(".json"))
    return Promise.all(names.map(async (name) => read(await readFile(join(dir, name), "utf8"))))
  }
  return {
    read,
    async of(image) {
      const known = await readFile(file(dir, image), "utf8").catch(() => undefined)
      return known === undefined ? undefined : read(known)
    },
    async remember(provenance) {
      await mkdir(dir, { recursive: true, mode: 0o700 })
      const path = file(dir, provenance.image)
      // Applications may release one image at the same time.
      await writeAtomically(path, JSON.stringify(provenance), { concurrent: true, sync: "none" })
    },
    forget: (image) => rm(file(dir, image), { force: true }),
    from: async (tree) => (await all()).flatMap((known) => (known.tree === tree ? [known.image] : [])),
    isPart: async (image, except) =>
      (await all()).some((one) => one.image !== except && Object.values(one.parts ?? {}).includes(image)),
  }
}

function file(dir: string, image: Digest): string {
  if (!/^sha256:[0-9a-f]{64}$/.test(image)) throw new Error(`${image} is not a digest`)
  return join(dir, `${image.slice("sha256:".length)}.json`)
}
