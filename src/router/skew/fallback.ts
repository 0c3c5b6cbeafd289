import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import type { Assignment } from "../proxy/assignment.ts"
import type { Member, Route } from "../proxy/route.ts"
import { isAsset, isAssetMiss, isFingerprinted } from "./assets.ts"
import { isUnknownAction } from "./server-action.ts"

/** The outcome of a request for an asset that the first pool did not have. */
export type AssetMiss = {
  /** The instance that did not have it. */
  readonly member: Member
  readonly servedByOther: boolean
  /** Whether the client's last page came from the pool that missed. */
  readonly pinned: boolean
  /** Whether the fallback hid the loss of an asset that the pool's own pages probably reference. */
  readonly lostOwnAsset: boolean
}

/** The search of the other releases for an asset or a server action that the first pool did not have. */
export class Fallback {
  readonly kind: "asset" | "action"
  readonly missed: Member
  readonly #remaining: string[]

  private constructor(kind: Fallback["kind"], missed: Member, pools: readonly string[]) {
    this.kind = kind
    this.missed = missed
    this.#remaining = [...pools]
  }

  /** Undefined unless the response is a miss and the request is safe to send again. */
  static after(
    response: ResponseHead,
    member: Member,
    assignment: Assignment,
    route: Route,
  ): Fallback | undefined {
    if (!route.pins || route.table.pools.length < 2) return undefined
    const kind = missKind(response, assignment)
    return kind && new Fallback(kind, member, route.pins.alternativesTo(member.pool, Date.now()))
  }

  /** An instance of the next pool that the current table still allows. */
  next(route: Route, tick: number): Member | undefined {
    for (let pool = this.#remaining.shift(); pool !== undefined; pool = this.#remaining.shift()) {
      const member = route.pins?.isReachable(pool, Date.now()) ? route.memberOf(pool, tick) : undefined
      if (member) return member
    }
    return undefined
  }

  /** Whether this response of another release goes to the client. */
  accepts(response: ResponseHead, { recordedBody }: Assignment): boolean {
    if (this.kind === "action") return !isUnknownAction(response) || !recordedBody?.isReplayable
    return (response.status < 300 || response.status === 304) && !isAssetMiss(response)
  }

  /** Older tabs share the cookie and request old fingerprinted names, so only other names indicate a loss. */
  outcome({ request, pinnedPool }: Assignment, served: ResponseHead | undefined): AssetMiss {
    const pinned = pinnedPool === this.missed.pool
    const lostOwnAsset = pinned && served !== undefined && !isFingerprinted(request, served)
    return { member: this.missed, servedByOther: served !== undefined, pinned, lostOwnAsset }
  }
}

function missKind(
  response: ResponseHead,
  { kind, request, recordedBody }: Assignment,
): Fallback["kind"] | undefined {
  if (recordedBody) return recordedBody.isReplayable && isUnknownAction(response) ? "action" : undefined
  return kind === "other" && isAssetMiss(response) && isRepeatable(request) && isAsset(request)
    ? "asset"
    : undefined
}

const isRepeatable = ({ framing, upgrade }: RequestHead): boolean =>
  framing.kind === "none" && upgrade === undefined
