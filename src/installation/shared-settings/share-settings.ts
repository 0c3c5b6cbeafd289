import { join } from "node:path"
import { openAuthority } from "../../agent/trust/authority.ts"
import { Registry } from "../../agent/trust/registry.ts"
import { readJson, writeAtomically } from "../../lib/atomic-file.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Sealer } from "../../ports/sealer.ts"
import type { SharedSettings } from "../../store/shared-settings.ts"
import { type Folders, webhookSecretIn } from "../folders.ts"
import { readSettings, writeSettings } from "./local-settings.ts"
import { changedKeys, mergeSettings, type Settings } from "./merge.ts"

export type SharingParts = {
  readonly folders: Folders
  readonly stored: SharedSettings
  readonly sealer: Sealer
  readonly clock: Clock
  readonly log: { warn(fields: object, message: string): void }
}

export type Sharing = {
  /** Exchanges changes now. A failure is logged, and the changes stay pending. */
  readonly synchronize: () => Promise<void>
  readonly close: () => Promise<void>
}

const interval = 500
const purpose = "shared settings"

/**
 * Keeps the settings of a data folder equal to those of the other control planes. Commands keep editing the
 * folder, which also serves while the database is down. Rejects if the first exchange fails.
 */
export async function shareSettings(parts: SharingParts): Promise<Sharing> {
  const { folders, clock, log } = parts
  // Generated first, so that the first control plane's values become everyone's.
  webhookSecretIn(folders)
  await openAuthority(folders.servers, clock.now())
  const registry = Registry.open(folders.servers, clock)
  const baseFile = join(folders.root, "shared-settings.json")
  /** The result of the last exchange, which tells a deleted entry from one that has not arrived yet. */
  let base = (await readJson(baseFile)) as Settings | undefined

  const exchange = async (): Promise<void> => {
    const local = readSettings(folders, registry)
    const merged = await updateShared(parts, (shared) =>
      base && shared ? mergeSettings(base, local, shared) : { ...local, ...shared },
    )
    if (changedKeys(local, merged).length > 0) {
      const current = readSettings(folders, registry)
      writeSettings(folders, registry, current, mergeSettings(local, current, merged))
    }
    const isNew = !base || changedKeys(base, merged).length > 0
    base = merged
    if (isNew) await writeAtomically(baseFile, JSON.stringify(merged))
  }

  let last: Promise<void> = exchange()
  await last.catch((error: unknown) => {
    registry.close()
    throw error
  })
  let next: Promise<void> | undefined
  let problem: string | undefined
  const synchronize = (): Promise<void> => {
    next ??= last.then(async () => {
      next = undefined
      const found = await exchange().then(() => undefined, errorText)
      if (found !== undefined && found !== problem)
        log.warn({ part: "settings" }, `cannot share settings with the other control planes: ${found}`)
      problem = found
    })
    last = next
    return next
  }
  const timer = setInterval(() => void synchronize(), interval)
  return {
    synchronize,
    async close() {
      clearInterval(timer)
      await synchronize()
      registry.close()
    },
  }
}

/** Changes the shared settings atomically, and returns the result. */
export async function updateShared(
  { stored, sealer }: Pick<SharingParts, "stored" | "sealer">,
  change: (shared: Settings | undefined) => Settings,
): Promise<Settings> {
  for (;;) {
    const sealed = await stored.read()
    const shared = sealed === undefined ? undefined : (JSON.parse(sealer.open(sealed, purpose)) as Settings)
    const changed = change(shared)
    if (shared && changedKeys(shared, changed).length === 0) return shared
    if (await stored.replace(sealed, sealer.seal(JSON.stringify(changed), purpose))) return changed
  }
}
