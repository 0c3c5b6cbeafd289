import type { Digest } from "../../../core/model/ids.ts"
import type { RunPolicy } from "../../../core/model/policy.ts"
import type { InstanceSockets } from "../../../ports/compute.ts"

/** One run of a built release. It is sent to another process as JSON. */
export type RunRequest = {
  /** The trial's folder, which has the layout of an agent's. */
  readonly dir: string
  /** Each run has its own, and so its own data. */
  readonly region: string
  readonly app: string
  readonly digest: Digest
  readonly run: RunPolicy
  readonly release: string | undefined
  /** Stand-ins for the application's configuration. */
  readonly variables: Readonly<Record<string, string>>
  /** False: the whole release is writable, to show where the application writes. */
  readonly isConfined: boolean
  /** Candidates for the health check, the preferred one first. */
  readonly paths: readonly string[]
  /** The application can connect to nothing outside the trial. */
  readonly isOffline: boolean
  /** The socket of the container engine, for an image. */
  readonly engine: string | undefined
}

/** A change below the release or the home folder. A folder is listed only if nothing in it remains changed. */
export type Write = {
  readonly place: "release" | "home"
  readonly by: "release-command" | "instance"
  readonly path: string
  readonly isFolder: boolean
  readonly isDatabase: boolean
}

export const databaseName = /\.(sqlite3?|db3?|mdb|ldb|bolt|duckdb|rdb|aof)$/i

/** A status of 0 means that there was no response. */
export type Page = { readonly path: string; readonly status: number }

export type Site = {
  /** Undefined if no candidate passes the health check. */
  readonly health: { readonly path: string; readonly host: string | undefined } | undefined
  /** The first page after its redirects, followed by some of its scripts and styles. */
  readonly pages: readonly Page[]
  readonly redirectsToHttps: boolean
  readonly rejectsOtherHosts: boolean
  /** Clients can reach the instance without the router. */
  readonly listensEverywhere?: boolean | undefined
  /** Why an image fails its own health check. */
  readonly imageProblem?: string | undefined
}

export type Failure =
  | { readonly kind: "build-failed" | "release-failed" | "exited"; readonly because: string }
  | { readonly kind: "not-listening"; readonly sockets: InstanceSockets | undefined }

export type Outcome =
  | Failure
  /** `site` is absent for a worker. */
  | { readonly kind: "running"; readonly site: Site | undefined }

export type Observation = {
  readonly outcome: Outcome
  /** The end of the output of the step that the outcome is about. */
  readonly log: string
  readonly writes: readonly Write[]
  /** The output of the start command with `--help`, if it did not serve. */
  readonly help?: string | undefined
  /** The rest is observed only in a confined run that serves. */
  readonly coexistence?: Coexistence | undefined
}

export type Coexistence = {
  /** The log of a second instance that did not become healthy beside the first. */
  readonly secondFailed: string | undefined
  /** The log of an instance that did not become healthy on the data of an earlier one. */
  readonly restartFailed: string | undefined
  /** Files that were written in the data folders. */
  readonly dataFiles: readonly string[]
  /** Files in places that all instances share, such as /tmp, which count as drift. */
  readonly sharedFiles: readonly string[]
}
