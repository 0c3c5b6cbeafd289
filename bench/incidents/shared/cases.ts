import type { Fault } from "./service/faults.ts"

export type Disturbance = "database-restart" | "slow-dependency" | "traffic-spike" | "batch-job"

export type BadCase = {
  readonly name: string
  readonly isBad: true
  /** The product names the right cause if its explanation matches. */
  readonly cause: RegExp
  readonly fault?: Fault
  /** The fault shows after the rollout. */
  readonly isLate?: true
  /** SQL that the commit adds to the migrations. */
  readonly migration?: string
}

export type HarmlessCase = {
  readonly name: string
  readonly isBad: false
  readonly disturbance: Disturbance
  readonly durationMs: number
  readonly when: "during" | "after"
}

export type SharedCase = BadCase | HarmlessCase

const bad = (name: string, fault: Fault, cause: RegExp): BadCase => ({ name, isBad: true, fault, cause })

const late = (name: string, fault: Fault, cause: RegExp): BadCase => ({
  ...bad(name, fault, cause),
  isLate: true,
})

const harmless = (name: string, disturbance: Disturbance, durationMs: number): readonly HarmlessCase[] =>
  (["during", "after"] as const).map((when) => ({
    name: `${name} ${when} the rollout`,
    isBad: false,
    disturbance,
    durationMs,
    when,
  }))

/** Harm that both releases share, and faults that begin after the rollout. The labels are model-labelled. */
export const sharedCases: readonly SharedCase[] = [
  {
    name: "a migration breaks checkout on both releases",
    isBad: true,
    cause: /migration|release command/,
    migration:
      "alter table orders add column currency text not null default 'EUR';\nalter table orders alter column currency drop default;\n",
  },
  bad("a query starves both releases", "locking-query", /recovered/),
  bad("a background job starves both releases", "locking-job", /recovered/),
  bad("a timer starves both releases", "locking-timer", /recovered/),
  bad("the old release cannot read a cache entry", "new-cache-format", /recovered/),
  bad("the worker logs an error for every job", "failing-jobs", /worker/),
  late("file descriptors leak slowly", "file-leak", /file/),
  late("database connections leak slowly", "connection-leak", /connection/),
  late("memory leaks slowly", "memory-leak", /memory/),
  late("a token expires and all requests fail", "expiring-token", /after (its|the) rollout/),
  late("a token expires and one endpoint fails", "expiring-account-token", /after (its|the) rollout/),

  ...harmless("a database restart", "database-restart", 20_000),
  ...harmless("a slow dependency", "slow-dependency", 180_000),
  ...harmless("a fivefold traffic spike", "traffic-spike", 120_000),
  ...harmless("a nightly batch job", "batch-job", 180_000),
]
