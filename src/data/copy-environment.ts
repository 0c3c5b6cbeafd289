import type { InstanceSpec } from "../core/state/effects.ts"
import { lendArtifact, type ServerAccess } from "../preflight/throwaway/lend-artifact.ts"
import { openThrowaway, type Throwaway } from "../preflight/throwaway/throwaway.ts"
import { isExternal } from "./engines/database.ts"
import type { EngineName } from "./engines/index.ts"
import type { Stores } from "./find-databases.ts"

/**
 * A throwaway environment in which the release of an instance can run, with empty servers for its stores. `guest` can
 * run in it too, if both are images or neither is.
 */
export async function openEnvironment(
  { digest }: InstanceSpec,
  { services: declared, databases }: Stores,
  others: readonly EngineName[],
  { dir, engine, hidden, artifactsIn, priority }: ServerAccess & { readonly dir: string },
  guest?: InstanceSpec,
): Promise<Throwaway & { readonly isImage: boolean }> {
  const own = await lendArtifact(digest, artifactsIn, dir)
  // If its artifact is missing, only the guest's start fails.
  const lent = guest && (await lendArtifact(guest.digest, artifactsIn, dir).catch(() => undefined))
  const artifact = { ...own, readable: [...new Set([...own.readable, ...(lent?.readable ?? [])])] }
  const requests = [...(databases.some(isExternal) ? ["postgresql" as const] : []), ...others].map(
    (name) => ({ name }),
  )
  return {
    ...(await openThrowaway({ dir, engine, hidden, priority, declared, services: requests, ...artifact })),
    ...artifact,
  }
}
