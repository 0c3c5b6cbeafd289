import type { AppName } from "../core/model/ids.ts"
import type { Policy } from "../core/model/policy.ts"
import { previewPolicy } from "../core/operations/preview.ts"
import type { Source } from "../core/state/application.ts"
import type { Dependencies, ReadPolicy } from "./dependencies.ts"

export type PolicyParts = Pick<Dependencies, "policies" | "readPolicy"> & {
  readonly namesOf: (app: AppName) => readonly AppName[]
}

/** Reads the immunity.yaml of a commit; that of a preview names the application it shows. */
export async function policyReader(
  { policies, readPolicy, namesOf }: PolicyParts,
  app: AppName,
  { preview, folder = "" }: Source,
): Promise<(text: string | undefined) => ReturnType<ReadPolicy>> {
  const of = preview?.of ?? app
  const pins = await policies.get(of)
  return (text) => {
    const read = readPolicy(text, pins, namesOf(of), folder)
    if (!("policy" in read)) return read
    const policy = withIdentifiers(read.policy, namesOf)
    return { policy: preview ? previewPolicy(policy, app, preview) : policy }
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
