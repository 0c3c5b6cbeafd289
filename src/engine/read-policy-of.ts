import type { AppName } from "../core/model/ids.ts"
import type { Policy } from "../core/model/policy.ts"
import { previewPolicy } from "../core/operations/preview.ts"
import type { Source } from "../core/state/application.ts"
import type { CommitFiles, CommitTree } from "../ports/source.ts"
import type { Dependencies, ReadPolicy } from "./dependencies.ts"

export type PolicyParts = Pick<Dependencies, "policies" | "readPolicy"> & {
  readonly namesOf: (app: AppName) => readonly AppName[]
}

type Read = ReturnType<ReadPolicy>
type OpenTree = () => Promise<CommitTree> | undefined

/** Reads the immunity.yaml of a commit; that of a preview names the application it shows. */
export async function policyReader(
  { policies, readPolicy, namesOf }: PolicyParts,
  app: AppName,
  { preview, folder = "" }: Source,
): Promise<(text: string | undefined, tree: OpenTree | "unread") => Promise<Read>> {
  const of = preview?.of ?? app
  const pins = await policies.get(of)
  return async (text, tree) => {
    const readWith = (files?: CommitFiles | "unread"): Read =>
      readPolicy(text, pins, namesOf(of), folder, files)
    const read = tree === "unread" ? readWith(tree) : await withFiles(readWith, tree)
    if (!("policy" in read)) return read
    const policy = withIdentifiers(read.policy, namesOf)
    return { policy: preview ? previewPolicy(policy, app, preview) : policy }
  }
}

/** Each round follows one more level of files that refer to others. */
const maxRounds = 30

/** The reader is synchronous, so it runs again until it has had every file that it asks for. */
async function withFiles(readWith: (files?: CommitFiles) => Read, open: OpenTree): Promise<Read> {
  const first = readWith()
  if ("policy" in first || !first.needsFiles) return first
  const tree = await open()
  if (!tree) return { problems: first.problems }
  const texts = new Map<string, string | undefined>()
  for (let round = 0; round < maxRounds; round++) {
    const wanted = new Set<string>()
    const read = readWith({
      ...tree,
      read(path) {
        if (texts.has(path)) return texts.get(path)
        wanted.add(path)
        return ""
      },
    })
    if (wanted.size === 0) return read
    const found = await tree.readAll([...wanted])
    for (const path of wanted) texts.set(path, found.get(path))
  }
  return {
    problems: [`the Compose files refer to each other through more than ${maxRounds} levels; use fewer`],
  }
}

/** The file may call another application by any of its names, but routes are named after its identifier. */
const withIdentifiers = (policy: Policy, namesOf: PolicyParts["namesOf"]): Policy => ({
  ...policy,
  regions: policy.regions.map((region) => ({
    ...region,
    ...(region.paths && {
      paths: region.paths.map((path) => ({ ...path, app: namesOf(path.app)[0] ?? path.app })),
    }),
  })),
})
