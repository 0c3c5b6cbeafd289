import type { IncomingHttpHeaders } from "node:http"
import type { ReadPolicy } from "../engine/dependencies.ts"
import type { Engine } from "../engine/engine.ts"
import type { FalseAlarmBudget } from "../engine/false-alarm-budget.ts"
import type { Histories } from "../engine/learning/histories.ts"
import type { Agent } from "../ports/agent.ts"
import type { Clock } from "../ports/clock.ts"
import type { DashboardDomain } from "../ports/dashboard-domain.ts"
import type { Evidence } from "../ports/evidence.ts"
import type { Fleet } from "../ports/fleet.ts"
import type { ChecksOf, GitHost } from "../ports/git-host.ts"
import type { Inbox } from "../ports/inbox.ts"
import type { Journal } from "../ports/journal.ts"
import type { MetricsSource } from "../ports/metrics.ts"
import type { Policies } from "../ports/policies.ts"
import type { Sealer } from "../ports/sealer.ts"
import type { CommitSource } from "../ports/source.ts"
import type { TrafficHistory } from "../ports/traffic-history.ts"
import type { UserDirectory } from "../ports/users.ts"
import type { Pages } from "./contract/pages.ts"
import { type ProblemCode, problems } from "./problems.ts"

export type ApiParts = {
  readonly engine: Engine
  readonly journal: Journal
  readonly histories: Pick<Histories, "of" | "similarTo">
  readonly falseAlarms: Pick<FalseAlarmBudget, "max" | "spent">
  readonly evidence: Evidence
  readonly policies: Policies
  readonly agents: ReadonlyMap<string, Agent>
  readonly fleet: Fleet
  readonly clock: Clock
  /** Where pushed measurements wait for the judge. */
  readonly inbox: Inbox
  readonly sealer: Sealer
  /** New sources for each call, apart from the judge's: a reading here takes no data from a comparison. */
  readonly metricsSources: () => Readonly<Record<string, MetricsSource>>
  readonly readPolicy: ReadPolicy
  /** The version of this control plane, in the form that agents report. */
  readonly program: string
  /** Required for every command. */
  readonly token: string
  readonly users?: UserDirectory | undefined
  readonly exposure?: Exposure | undefined
  readonly domain?: DashboardDomain | undefined
  readonly traffic: Pick<TrafficHistory, "read" | "readUsage">
  readonly source: Pick<CommitSource, "commits">
  /** The URL of the web UI, apart from its domain. */
  readonly publicUrl?: (() => string) | undefined
  /** The application's connected Git host, if any. */
  readonly gitHostOf?: ((app: string) => GitHost | undefined) | undefined
  readonly checksOf: ChecksOf
  /** Checks a policy's text before it is stored; returns a sentence about the mistake. */
  readonly checkPins: (yaml: string) => string | undefined
  readonly pages: Pages
  /** `because`: why changes are stopped, in sentences; empty while they are allowed. */
  readonly killSwitch: {
    readonly because: () => readonly string[]
    readonly set: (by: string, reason: string) => Promise<void>
    readonly lift: (by: string, reason: string) => Promise<void>
  }
  /** Prometheus text. */
  readonly metrics: () => Promise<string>
  readonly health: () => Promise<{ readonly ok: boolean; readonly detail: string }>
  readonly log: { warn(fields: object, message: string): void }
  /** Resolves once stored data is loaded. Until then, a 404 could be wrong. */
  readonly ready?: Promise<unknown> | undefined
}

/** Access to the dashboard from other machines. */
export type Exposure = {
  readonly requiresSignIn: (headers: IncomingHttpHeaders, httpVersion?: string) => boolean
  /** Other machines can read without signing in, and no administrator has chosen that. */
  readonly isUnprotected: () => boolean
}

/** An error response (RFC 9457). */
export class ApiError extends Error {
  readonly status: number
  readonly code: ProblemCode

  constructor(code: ProblemCode, message: string) {
    super(message)
    this.status = problems[code].status
    this.code = code
  }
}
