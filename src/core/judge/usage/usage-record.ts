import type { RolloutNumber } from "../../model/ids.ts"
import type { Counts } from "../../model/signals.ts"
import type { Instant } from "../../model/time.ts"
import type { ClientId } from "../../model/usage.ts"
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

/** `pool`: the latest release that contributed. Only later ones are compared with it. */
export type EndpointRecord = Behaviour & { readonly pool: RolloutNumber }

/** The evidence on one endpoint of a release that has not had enough requests there. */
export type EndpointEvidence = {
  readonly behaviour: Behaviour
  /** Oldest first, on the release and on its predecessor. `states` includes the traits that are unusual. */
  readonly uses: readonly Use[]
}

export type LoggedErrorRecord = {
  /** The oldest release that has logged it. */
  readonly firstPool: RolloutNumber
  readonly latest: readonly { readonly at: Instant; readonly pool: RolloutNumber }[]
}

/** The behaviour of one region's endpoints, and the evidence on the releases that are compared with it. */
export type UsageRecord = {
  readonly endpoints: Readonly<Record<string, EndpointRecord>>
  /** The evidence by rollout and endpoint, under its stored name. */
  readonly trials: Readonly<Record<RolloutNumber, Readonly<Record<string, EndpointEvidence>>>>
  /** By signature. */
  readonly errors: Readonly<Record<string, LoggedErrorRecord>>
}

export const noUsage: UsageRecord = { endpoints: {}, trials: {}, errors: {} }
