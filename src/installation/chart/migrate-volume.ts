import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { Registry } from "../../agent/trust/registry.ts"
import { exit, Stop } from "../../lib/exit.ts"
import type { Clock } from "../../ports/clock.ts"
import type { ClusterApi } from "../../ports/cluster-api.ts"
import { clusterSecrets } from "../../providers/cluster/index.ts"
import { watchPods } from "../../providers/compute/index.ts"
import { aesSealer } from "../../providers/sealer/index.ts"
import { openSharedStore } from "../../store/store.ts"
import { foldersIn, secretsKeyIn, tokenIn } from "../folders.ts"
import { readSettings } from "../shared-settings/local-settings.ts"
import { updateShared } from "../shared-settings/share-settings.ts"
import { readAgentFiles, storeAgentFiles } from "./agent-files.ts"
import { chart, routerSelector } from "./names.ts"
import { createSecrets, type Keys } from "./setup.ts"

// Upgrades an installation of chart version 1, whose pods shared one volume.

export type Migration = {
  /** Where the volume is mounted. */
  readonly volume: string
  readonly api: ClusterApi
  readonly clock: Clock
}

const oldRouter = "apis/apps/v1 deployments/immunity-router"
const oldClaim = "persistentvolumeclaims/immunity"
/** Longer than a command of the agent takes, and than a change of a Service needs to reach all nodes. */
const settleTime = 5_000
const timeout = (): AbortSignal => AbortSignal.timeout(30_000)
const killSwitchIn = (volume: string): string => join(volume, "agent", "kill-switch")

/** Stops the old agent from making changes, and copies the volume's content to Secrets and the database. */
export async function importVolume(migration: Migration, db: string): Promise<void> {
  const { volume, api, clock } = migration
  const secrets = clusterSecrets(api)
  const folders = foldersIn(volume)
  const keys = { token: tokenIn(folders), "secrets-key": secretsKeyIn(folders) }
  await createSecrets(secrets, keys)
  const stored = await secrets.read(chart.keysSecret, timeout())
  for (const [name, value] of Object.entries(keys))
    if (stored?.[name]?.toString().trim() !== value)
      throw new Stop(
        exit.settings,
        `${name} in the Secret ${chart.keysSecret} differs from the one on the volume; delete the Secret and upgrade again`,
      )
  writeFileSync(killSwitchIn(volume), "")
  try {
    await clock.sleep(settleTime)
    await importSettings(migration, db, keys)
    const tables = join(folders.router, "state.json")
    await storeAgentFiles(secrets, {
      ...readAgentFiles(volume),
      ...(existsSync(tables) && { "router/state.json": readFileSync(tables, "utf8") }),
    })
    const body = { metadata: { annotations: { "helm.sh/resource-policy": "keep" } } }
    for (const path of [oldRouter, oldClaim])
      await api.call({ method: "PATCH", path, body, signal: timeout() })
  } catch (error) {
    rmSync(killSwitchIn(volume))
    throw error
  }
}

/** Each old control plane had its own users and keys. The first one's win where they differ. */
async function importSettings({ volume, clock }: Migration, db: string, keys: Keys): Promise<void> {
  const registry = Registry.open(foldersIn(volume).servers, clock)
  const found = ["immunity-1", "immunity-0"].map((pod) =>
    readSettings(foldersIn(join(volume, pod), { agentDir: volume }), registry),
  )
  registry.close()
  const store = await openSharedStore({ url: db, clock })
  const sealer = aesSealer({ whose: "the volume's secrets-key", key: () => keys["secrets-key"] })
  await updateShared({ stored: store.settings, sealer }, () => Object.assign({}, ...found)).finally(() =>
    store.close(),
  )
}

/** Takes the old router out of the Service before it is stopped, because it has no preStop delay. */
export async function replaceOldRouter({ volume, api, clock }: Migration): Promise<void> {
  const ready = new AbortController()
  await watchPods(
    {
      api,
      clock,
      selector: routerSelector,
      onChange: (pods) => pods.some(({ isReady }) => isReady) && ready.abort(),
      onProblem: (problem) => process.stderr.write(`${problem}\n`),
    },
    ready.signal,
  )
  const body = { spec: { selector: chart.routerLabels } }
  await api.call({ method: "PATCH", path: `services/${chart.routerService}`, body, signal: timeout() })
  // The old agent is gone by now, and must be able to work again after a downgrade.
  rmSync(killSwitchIn(volume), { force: true })
  await clock.sleep(settleTime)
  await api.call({ method: "DELETE", path: oldRouter, signal: timeout() })
}
