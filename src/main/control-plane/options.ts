import type { Pace } from "../../engine/dependencies.ts"
import type { ComputeChoice } from "../../installation/compute-choice.ts"
import { exit, Stop } from "../../lib/exit.ts"
import type { JobPriority } from "../../ports/sandbox.ts"

export type ServeOptions = {
  readonly dir: string
  /** A `postgres://` URL shared by several control planes. Defaults to a private SQLite file in `dir`. */
  readonly db?: string | undefined
  /** The data folder of this machine's agent and its router, when several control planes share them. */
  readonly agentDir?: string | undefined
  /** The shared token of a group of control planes; by default a file in `dir`. */
  readonly tokenFile?: string | undefined
  /** The key that seals secrets in configurations; by default a file in `dir`. */
  readonly secretsKeyFile?: string | undefined
  /** Shares users, tokens, webhooks, keys and joined servers with the other control planes of `db`. */
  readonly shareSettings?: boolean | undefined
  /** The folder with its certificate, when it runs as a pod of the Helm chart. */
  readonly inCluster?: string | undefined
  readonly host: string
  /** 0 stands for any free port. */
  readonly port: number
  /** The public URL of the web UI. Defaults to the listen address. */
  readonly publicUrl?: string | undefined
  /** How instances run on this machine; by default as plain processes. */
  readonly compute?: ComputeChoice
  /** Maximum instances that may run on this machine. */
  readonly mostInstances?: number | undefined
  /** How many builds and tests run at once on this machine. */
  readonly jobSlots?: number | undefined
  readonly jobPriority?: JobPriority | undefined
  /** False alarms that all applications together may expect in thirty days. */
  readonly falseAlarms?: number | undefined
  /** False: systemd, or another supervisor, starts the agent. */
  readonly supervise?: boolean | undefined
  /** `host:port` where other servers join. */
  readonly agents?: string | undefined
  /** The URL at which other servers reach `agents`, if it differs. */
  readonly agentsUrl?: string | undefined
  readonly pace?: Partial<Pace>
  readonly quiet?: boolean
}

export const isOnNetwork = ({ host }: ServeOptions): boolean =>
  !["127.0.0.1", "::1", "localhost"].includes(host)

/** Throws before anything is created. */
export function checkOptions(options: ServeOptions): void {
  if (isOnNetwork(options) && options.inCluster === undefined) {
    throw new Stop(
      exit.settings,
      `--host ${options.host}: only loopback addresses are served without TLS; use a TLS reverse proxy for remote access`,
    )
  }
  if (options.db !== undefined && !/^postgres(ql)?:\/\//.test(options.db))
    throw new Stop(exit.usage, "--db (or IMMUNITY_DB) must be a database URL that starts with postgres://")
  if (options.shareSettings && options.db === undefined)
    throw new Stop(exit.usage, "--share-settings requires a PostgreSQL database; set --db or IMMUNITY_DB")
}
