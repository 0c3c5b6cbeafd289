import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import type { Assignment } from "../proxy/assignment.ts"
import type { Member, Route } from "../proxy/route.ts"
import { isAssetMiss } from "./assets.ts"
import { isBuildOutput, namesBuildOutput } from "./build-output.ts"
import { isUnknownAction } from "./server-action.ts"

/** The search of the other releases for build output or a server action that the first pool did not have. */
export class Fallback {
  readonly kind: "asset" | "action"
  readonly #remaining: string[]

  private constructor(kind: Fallback["kind"], pools: readonly string[]) {
    this.kind = kind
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
    return kind && new Fallback(kind, route.pins.alternativesTo(member.pool, Date.now()))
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
  accepts(response: ResponseHead, { request, recordedBody }: Assignment): boolean {
    if (this.kind === "action") return !isUnknownAction(response) || !recordedBody?.isReplayable
    return isBuildOutput(request, response)
  }
}

function missKind(
  response: ResponseHead,
  { kind, request, recordedBody }: Assignment,
): Fallback["kind"] | undefined {
  if (recordedBody) return recordedBody.isReplayable && isUnknownAction(response) ? "action" : undefined
  return kind === "other" && isAssetMiss(response) && isRepeatable(request) && namesBuildOutput(request)
    ? "asset"
    : undefined
}

const isRepeatable = ({ method, framing, upgrade }: RequestHead): boolean =>
  (method === "GET" || method === "HEAD") && framing.kind === "none" && upgrade === undefined
