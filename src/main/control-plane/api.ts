import { writeFileSync } from "node:fs"
import { pages } from "../../../web/pages.tsx"
import { pushToken } from "../../api/access.ts"
import { createApi } from "../../api/server.ts"
import { exposureOf } from "../../auth/exposure.ts"
import { userDirectoryIn } from "../../auth/users.ts"
import { pinsProblem } from "../../config/read-policy.ts"
import type { Folders } from "../../installation/folders.ts"
import { tokenIn, webhookSecretIn } from "../../installation/folders.ts"
import { checksHostOf, gitHostOf } from "../../installation/git-hosts.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { program, version } from "../../lib/version.ts"
import type { DashboardDomain } from "../../ports/dashboard-domain.ts"
import { telemetry } from "../../telemetry/telemetry.ts"
import type { Agents } from "./agents.ts"
import type { Basics } from "./basics.ts"
import type { Running } from "./engine.ts"
import type { ServeOptions } from "./options.ts"
import { isOnNetwork } from "./options.ts"
import { policyFor } from "./policy-for.ts"
import type { Storage } from "./storage.ts"

/** The credentials and the exposure of the API. */
export type Access = {
  readonly token: string
  readonly users: ReturnType<typeof userDirectoryIn>
  readonly exposure: ReturnType<typeof exposureOf>
}

/** Creates missing credentials, and throws if a file of them is corrupt. */
export function openAccess(options: ServeOptions, folders: Folders): Access {
  const token = tokenIn(folders)
  webhookSecretIn(folders)
  const users = userDirectoryIn(folders.access, token)
  // Detect a corrupt file at startup instead of at the first sign-in.
  users.known()
  const exposure = exposureOf(folders, options.publicUrl, isOnNetwork(options))
  writeFileSync(folders.pushToken, `${pushToken(token)}\n`, { mode: 0o600 })
  return { token, users, exposure }
}

type ApiWiring = {
  readonly access: Access
  readonly storage: Storage
  readonly agents: Agents
  readonly running: Running
  readonly publicUrl: () => string
  readonly domain: DashboardDomain
  /** Requests wait for it, because the engine starts after the port is open. */
  readonly ready: Promise<void>
}

/** Returns the URL at which the API and the dashboard listen. */
export async function listenApi(basics: Basics, wiring: ApiWiring): Promise<string> {
  const { options, folders, clock, log } = basics
  const { running, publicUrl, domain, ready } = wiring
  const { token, users, exposure } = wiring.access
  const { store, sealer, housekeeping, killSwitch } = wiring.storage
  const { all: agents, fleet } = wiring.agents
  const { engine, histories, falseAlarms, traffic, appends } = running
  const own = telemetry({
    engine,
    clock,
    version,
    agents,
    appends,
    health: store.health,
    isFull: () => housekeeping.diskProblem() !== undefined,
    isKilled: () => killSwitch.because().length > 0,
    falseAlarms,
  })
  const api = await createApi({
    ready: ready,
    engine,
    journal: store.journal,
    histories,
    falseAlarms,
    evidence: store.evidence,
    policies: store.policies,
    agents,
    fleet: fleet,
    clock,
    program,
    token,
    users,
    exposure,
    domain,
    traffic,
    source: running.source,
    publicUrl,
    inbox: running.inbox,
    sealer,
    metricsSources: running.metrics,
    readPolicy: policyFor,
    gitHostOf: (app) => gitHostOf(folders, app),
    checksOf: (app, url) => checksHostOf(folders, app, url),
    checkPins: pinsProblem,
    pages,
    killSwitch,
    metrics: own.text,
    health: async () => {
      const health = await store.health()
      return {
        ok: health.damage === undefined,
        detail: health.damage?.because ?? "the database is reachable",
      }
    },
    log,
  })
  await api.listen({ host: options.host, port: options.port }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "EADDRINUSE") throw error
    throw new Stop(
      exit.broken,
      `port ${options.port} is already in use on ${options.host}; stop the process that is using it, or choose another with --port`,
    )
  })
  basics.teardown.defer(async () => void (await api.close()))
  const address = api.server.address()
  const port = typeof address === "object" && address ? address.port : options.port
  return `http://${options.host.includes(":") ? `[${options.host}]` : options.host}:${port}`
}
