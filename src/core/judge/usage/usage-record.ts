import type { RolloutNumber } from "../../model/ids.ts"
import type { RepeatResult } from "../../model/repeats.ts"
import type { Counts } from "../../model/signals.ts"
import type { Duration, Instant } from "../../model/time.ts"
import type { ClientId, Reading } from "../../model/usage.ts"
import type { Use } from "../../responses/use.ts"

export type TraitRecord = {
  readonly scope?: string | undefined
  /** Without `absent`, which is the rest of the responses that had its scope. */
  readonly states: Counts
  /** Set while only this client has received a JSON field, whose name may then be personal. */
  readonly onlyClient?: ClientId | undefined
}

export type ClientRecord = {
  readonly isBrowser: boolean
  /** By status. */
  readonly outcomes: Counts
  readonly at: Instant
  /** The states of its latest use, if that was refused. */
  readonly refusal?: readonly string[] | undefined
}

/** How an endpoint has behaved. Older uses count less and less. */
export type Behaviour = {
  readonly counts: Counts
  readonly samples: number
  readonly scopes: Counts
  /** By kind and name. */
  readonly traits: Readonly<Record<string, TraitRecord>>
  readonly clients: Readonly<Record<ClientId, ClientRecord>>
  readonly usedAt: Instant
}

export type EndpointRecord = Behaviour & {
  /** The latest release that contributed. Later ones are compared with it. */
  readonly pool: RolloutNumber
  /** That release was compared with an earlier one here, so its predecessor has this endpoint too. */
  readonly isInherited?: true | undefined
}

/** The evidence on one endpoint of a release that has not had enough requests there. */
export type EndpointEvidence = {
  readonly behaviour: Behaviour
  /** Oldest first, on the release and on its predecessor. `states` includes the traits that are unusual. */
  readonly uses: readonly Use[]
  /** The failures that the routers have counted, of which the uses may be a sample. */
  readonly failed?: number | undefined
}

export type LoggedErrorRecord = {
  /** The oldest release that has logged it. */
  readonly firstPool: RolloutNumber
  readonly latest: readonly Reading[]
  /** The background process that had it last; absent for web instances. */
  readonly process?: string | undefined
  readonly isCrash?: true | undefined
}

/** A request that failed or was refused, at any endpoint. */
export type Mishap = Pick<Use, "at" | "pool" | "client"> & {
  readonly endpoint: string
  /** It was refused, or came from a client whose requests have never worked. */
  readonly isOwnMistake: boolean
}

/** The behaviour of one region's endpoints, and the evidence on the releases that are compared with it. */
export type UsageRecord = {
  readonly endpoints: Readonly<Record<string, EndpointRecord>>
  /** The evidence by rollout and endpoint, under its stored name. */
  readonly trials: Readonly<Record<RolloutNumber, Readonly<Record<string, EndpointEvidence>>>>
  /** By signature. */
  readonly errors: Readonly<Record<string, LoggedErrorRecord>>
  /** The oldest release whose errors and crashes have been recorded, for all of its processes. */
  readonly logsReadSince?: RolloutNumber | undefined
  /** The latest ones, oldest first. */
  readonly mishaps?: readonly Mishap[] | undefined
  /** The latest failed requests that a router keeps, oldest first. */
  readonly keptReads?: readonly KeptRead[] | undefined
  readonly repeated?: RepeatResult | undefined
}

export type KeptRead = Use & { readonly endpoint: string; readonly keptAs: number }

export const timesPerError = 30

/** Logs are read every ten to twenty seconds. */
const loggedWithin: Duration = 30_000

/** Whether a request may have caused an error of this reading. */
export const follows = ({ at, pool }: Reading, use: Pick<Use, "at" | "pool">): boolean =>
  pool === use.pool && at >= use.at - 1_000 && at <= use.at + loggedWithin

export const noUsage: UsageRecord = { endpoints: {}, trials: {}, errors: {} }
