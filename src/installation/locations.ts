import { existsSync, rmSync } from "node:fs"
import { dirname, join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { readJson, replaceFileSync } from "../lib/atomic-file.ts"
import { exit, Stop } from "../lib/exit.ts"
import { type Folders, foldersIn } from "./folders.ts"

type Recorded = Parameters<typeof foldersIn>[1] & { readonly hasSharedStore?: boolean }
export type Locations = Folders & { readonly hasSharedStore: boolean }

const fileIn = (root: string): string => join(root, "locations.json")

/** Records what the flags of `serve` have put outside of the data folder, so that a backup finds it. */
export async function recordLocations(
  { root, agent, token, secretsKey }: Folders,
  hasSharedStore: boolean,
): Promise<void> {
  const recorded: Recorded = {
    ...(dirname(agent) !== root && { agentDir: dirname(agent) }),
    ...(token !== join(root, "token") && { tokenFile: token }),
    ...(secretsKey !== join(root, "secrets-key") && { secretsKeyFile: secretsKey }),
    ...(hasSharedStore && { hasSharedStore }),
  }
  // An unchanged server must start on a full disk too.
  if (isDeepStrictEqual(recorded, await readJson(fileIn(root)).catch(() => undefined))) return
  if (Object.keys(recorded).length === 0) rmSync(fileIn(root), { force: true })
  else replaceFileSync(fileIn(root), JSON.stringify(recorded))
}

export async function locationsIn(root: string): Promise<Locations> {
  const recorded = ((await readJson(fileIn(root))) ?? {}) as Recorded
  return { ...foldersIn(root, recorded), hasSharedStore: recorded.hasSharedStore ?? false }
}

/** Holds the part of a restored server that has not been moved into the data folder yet. */
export const pendingRestoreIn = (root: string): string => join(root, "restore-pending")

export function refusePendingRestore(root: string): void {
  if (existsSync(pendingRestoreIn(root)))
    throw new Stop(
      exit.settings,
      `the restore into ${root} was interrupted; run the same immunity restore again`,
    )
}
