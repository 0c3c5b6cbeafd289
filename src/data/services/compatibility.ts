// Whether other software or settings can serve existing storage, and what to do if they cannot.
import { describeService, majorOf } from "../../core/model/services.ts"
import { expectedAgain, type Inventory, refutation, totalsOf } from "../proof.ts"
import { examine } from "./examine.ts"
import type { Software, Storage } from "./records.ts"
import { type StoredService, scriptsOf } from "./runtime.ts"
import { runtimeOf } from "./storage.ts"

export const moveAdvice = ({ record: { app, spec } }: StoredService): string =>
  `On its server, move the data with immunity services export, and then immunity services import ${app} ${spec.name} FILE --region ${spec.region}`

/** `found`: the version that the new image turned out to have. */
export function needsImport(service: StoredService, found?: string): Error {
  const { definition, software } = service.storage
  const [next, present] = [
    describeService(service.record.spec.definition),
    describeService({ ...definition, version: software.version }),
  ]
  const versions = found ? ` The data needs version ${software.version}, and the image has ${found}.` : ""
  return new Error(
    `${next} cannot use the storage of ${present}, which keeps running.${versions} ${moveAdvice(service)}`,
  )
}

/** Throws unless the new software finds the same rows in the stopped storage, and sorts them in the same way. */
export async function proved(
  present: StoredService,
  next: StoredService,
  signal: AbortSignal,
): Promise<Storage> {
  const { storage } = next
  const [scripts, source] = [scriptsOf(storage), describeService(storage.definition)]
  const proof = { operation: "image", source, at: Date.now() } as const
  if (!scripts) return { ...storage, proof }
  const inventoryOf = (service: StoredService): Promise<Inventory> =>
    examine(service.folder, runtimeOf(service), scripts, signal)
  // Other software is also the remedy for a server that does not start, or whose image is gone.
  const before = await inventoryOf(present).catch(() => undefined)
  const after = await inventoryOf(next)
  const problem = refutation(before ? expectedAgain(before) : [], after, before?.traits)
  if (problem !== undefined) throw new Error(problem)
  const notes = before ? undefined : ["The previous software could not start, so the rows were not compared."]
  return { ...storage, proof: { ...proof, at: Date.now(), seen: totalsOf(after.tables), notes } }
}

export const canServe = (
  { definition: { engine }, software }: Storage,
  { version = "" }: Pick<Software, "version">,
): boolean => !engine || majorOf(engine, version) === majorOf(engine, software.version ?? "")
