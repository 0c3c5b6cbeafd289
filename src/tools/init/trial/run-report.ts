import type { Digest } from "../../../core/model/ids.ts"
import type { ProcessPolicy, RunPolicy } from "../../../core/model/policy.ts"
import type { EngineName } from "../../../data/engines/index.ts"
import type { InstanceSockets } from "../../../ports/compute.ts"
import type { Connection } from "../../../preflight/throwaway/routes.ts"
import type { DevelopmentSign } from "./development-mode.ts"
import type { FrontPage, Login } from "./front-page.ts"

/** One run of a built release. */
export type RunRequest = {
  /** The trial's folder, which has the layout of an agent's. */
  readonly dir: string
  readonly app: string
  readonly digest: Digest
  readonly run: RunPolicy
  readonly release: string | undefined
  readonly processes: readonly ProcessPolicy[]
  /** Stand-ins for the application's configuration. */
  readonly variables: Readonly<Record<string, string>>
  /**
   * `writes`: the whole release is writable, to show where the application writes. `rollout`: it is read-only, and
   * later instances follow. `pages`: it is read-only.
   */
  readonly purpose: "writes" | "rollout" | "pages"
  /** Candidates for the health check, the preferred one first. */
  readonly paths: readonly string[]
  readonly sqlService: EngineName | undefined
  /** Production's origin. */
  readonly url: string
  readonly login: Login | undefined
  /** Paths that its code may serve. */
  readonly routes: readonly string[]
}

/** A change below the release or the home folder, or in a container's private layer. A folder is listed only if nothing in it remains changed. */
export type Write = {
  readonly place: "release" | "home" | "layer"
  readonly by: "release-command" | "instance"
  readonly path: string
  readonly isFolder: boolean
  readonly isDatabase: boolean
}

export const databaseName = /\.(sqlite3?|db3?|mdb|ldb|bolt|duckdb|rdb|aof)$/i

/** A status of 0 means that there was no response. `errorText`: the error that the page shows. */
export type Page = { readonly path: string; readonly status: number; readonly errorText?: string | undefined }

export const isBroken = ({ status, errorText }: Page): boolean =>
  status >= 500 || status === 0 || errorText !== undefined

export type Site = {
  /** Undefined if no candidate passes the health check. */
  readonly health: { readonly path: string; readonly host: string | undefined } | undefined
  /** The first page after its redirects, under any host name that the application accepts. */
  readonly firstPage: Page
  /** The same, as a visitor of production gets it. */
  readonly front: FrontPage
  /** Pages that the first one links to, and routes of the code. They are not loaded after a failure. */
  readonly otherPages: readonly Page[]
  readonly development: DevelopmentSign | undefined
  /** The first page sets the application up. */
  readonly isInstaller: boolean
  readonly redirectsToHttps: boolean
  readonly rejectsOtherHosts: boolean
  /** Clients can reach the instance without the router. */
  readonly listensEverywhere?: boolean | undefined
  /** Why an image fails its own health check. */
  readonly imageProblem?: string | undefined
}

export type Failure =
  | {
      readonly kind: "build-failed" | "release-failed" | "exited"
      readonly because: string
      readonly code?: number | undefined
    }
  | { readonly kind: "not-listening"; readonly sockets: InstanceSockets | undefined }

export type Outcome =
  | Failure
  /** `site` is absent for a worker. */
  | { readonly kind: "running"; readonly site: Site | undefined }

export type RunReport = {
  readonly outcome: Outcome
  /** The end of the output of the step that the outcome is about. */
  readonly log: string
  readonly writes: readonly Write[]
  readonly connections: readonly Connection[]
  /** The tables in its SQL server or SQLite files after it has served; absent if it has neither. */
  readonly tableCount?: number | undefined
  /** The tables that the release command alone has created. */
  readonly tableCountBeforeStart?: number | undefined
  /** Whether a data folder holds a SQLite database afterwards. */
  readonly hasSqlite?: boolean | undefined
  /** The output while the other pages were loaded, if one of them failed. */
  readonly pagesLog?: string | undefined
  /** The output while the front page was loaded. */
  readonly frontLog?: string | undefined
  /** The rest is observed only in a confined run that serves. */
  readonly coexistence?: Coexistence | undefined
}

export type Coexistence = {
  /** The log of a second instance that did not become healthy beside the first. */
  readonly secondFailed: string | undefined
  /** The log of an instance that did not become healthy on the data of an earlier one. */
  readonly restartFailed: string | undefined
  /** The log of the release command, if it failed when it ran again on the same data. */
  readonly repeatFailed: string | undefined
  /** The first process type that did not keep running. */
  readonly workerFailed?: Readonly<Record<"name" | "because" | "log", string>> | undefined
  /** Files that were written in the data folders. */
  readonly dataFiles: readonly string[]
  /** Files in places that all instances share, such as /tmp, which count as drift. */
  readonly sharedFiles: readonly string[]
}
