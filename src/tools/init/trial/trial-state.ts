import type { Recording } from "../../../core/exploration/run.ts"
import type { Connection } from "../../../preflight/throwaway/routes.ts"
import type { Plan } from "../plan.ts"
import type { Project } from "../project.ts"
import type { Catalog } from "../variables/catalog.ts"
import type { Files } from "./place-writes.ts"
import type { Site } from "./run-report.ts"

export type Stopped = {
  readonly kind: "stopped"
  readonly plan: Plan
  readonly problem: string
  readonly log: string
}

export type Works = {
  readonly kind: "works"
  readonly plan: Plan
  readonly site: Site | undefined
  readonly connections: readonly Connection[]
  readonly log: string
  readonly tableCount?: number | undefined
  readonly exploration?: Exploration | undefined
}

/** `remark`: a sentence about the key `explore`. Without a `recording`, no browser has used the application. */
export type Exploration = { readonly remark: string; readonly recording?: Recording | undefined }

/** `untried`: this machine lacks something that the trial needs. */
export type Result =
  | Stopped
  | Works
  | { readonly kind: "untried"; readonly plan: Plan; readonly because: string }

/** `otherwise`: for a guess, the result to report if the application still does not serve. */
export type Correction = { readonly plan: Plan; readonly because: string; readonly otherwise?: Stopped }

/** `isConfined`: the next runs are those of a deployment. Before, the release is writable, to show where it writes. */
export type Step = Result | ({ readonly kind: "retry"; readonly isConfined?: true } & Correction)

export type Context = {
  readonly app: string
  /** The application's part of the repository. */
  readonly project: Project
  readonly catalog: Catalog
  readonly files: Files
  readonly isIsolated: boolean
  readonly isConfined: boolean
  /** It has already served with these variables. */
  readonly hasServed: boolean
  /** Whether the trial may go on with this plan. That of an existing file may change only the configuration. */
  readonly mayUse: (plan: Plan) => boolean
}

export const retry = (correction: Correction): Step => ({ kind: "retry", ...correction })

export const stopped = (plan: Plan, problem: string, log = ""): Stopped => ({
  kind: "stopped",
  plan,
  problem,
  log,
})
