import { join } from "node:path"
import { secretsKeyIn } from "../../installation/folders.ts"
import { startHousekeeping } from "../../installation/housekeeping.ts"
import { watchKillSwitch } from "../../installation/kill-switch.ts"
import { shareSettings } from "../../installation/shared-settings/share-settings.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"
import type { Sealer } from "../../ports/sealer.ts"
import { aesSealer } from "../../providers/sealer/index.ts"
import type { Store } from "../../store/store.ts"
import { openSharedStore, openStore } from "../../store/store.ts"
import { stateCodeHash } from "../state-code-hash.ts"
import type { Basics } from "./basics.ts"

export type Storage = {
  readonly store: Store
  readonly sealer: Sealer
  readonly sharing: Awaited<ReturnType<typeof shareSettings>> | undefined
  readonly housekeeping: ReturnType<typeof startHousekeeping>
  readonly killSwitch: Awaited<ReturnType<typeof watchKillSwitch>>
}

/** Opens the store, and starts the tasks that watch it. */
export async function openStorage(basics: Basics): Promise<Storage> {
  const { options, folders, clock, log, teardown, stopping } = basics
  const common = { clock, onPersisted: basics.failpoints?.onPersisted, stateCodeHash: stateCodeHash() }
  const store =
    options.db === undefined
      ? await openStore({ ...common, path: folders.store })
      : await openSharedStore({ ...common, url: options.db, holder: folders.store })
  teardown.defer(() => store.close())
  const sealer = aesSealer({ whose: folders.secretsKey, key: () => secretsKeyIn(folders) })
  const sharing = options.shareSettings
    ? await shareSettings({ folders, stored: store.settings, sealer, clock, log }).catch((error: unknown) => {
        throw new Stop(exit.settings, `--share-settings: ${errorText(error)}`)
      })
    : undefined
  teardown.defer(() => sharing?.close())
  const housekeeping = startHousekeeping(store, clock, log, stopping, basics.exitWith, basics.logFile)
  teardown.defer(async () => void (await housekeeping.finished))
  const killSwitch = await watchKillSwitch(
    store.killSwitch,
    join(folders.root, "kill-switch"),
    clock,
    log,
    stopping,
  )
  teardown.defer(async () => void (await killSwitch.finished))
  return { store, sealer, sharing, housekeeping, killSwitch }
}
