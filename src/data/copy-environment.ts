import type { InstanceSpec } from "../core/state/effects.ts"
import { lendArtifact, type ServerAccess } from "../preflight/throwaway/lend-artifact.ts"
import { openThrowaway, type Throwaway } from "../preflight/throwaway/throwaway.ts"
import { isExternal } from "./engines/database.ts"
import type { EngineName } from "./engines/index.ts"
import type { Stores } from "./find-databases.ts"

/** A throwaway environment in which the release of an instance can run, with empty servers for its stores. */
export async function openEnvironment(
  { digest }: InstanceSpec,
  { services: declared, databases }: Stores,
  others: readonly EngineName[],
  { dir, engine, hidden, artifactsIn, priority }: ServerAccess & { readonly dir: string },
): Promise<Throwaway & { readonly isImage: boolean }> {
  const artifact = await lendArtifact(digest, artifactsIn, dir)
  const requests = [...(databases.some(isExternal) ? ["postgresql" as const] : []), ...others].map(
    (name) => ({ name }),
  )
  return {
    ...(await openThrowaway({ dir, engine, hidden, priority, declared, services: requests, ...artifact })),
    ...artifact,
  }
}
