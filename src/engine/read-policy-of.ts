import type { AppName } from "../core/model/ids.ts"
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
    return preview && "policy" in read ? { policy: previewPolicy(read.policy, app, preview) } : read
  }
}
