import { isDenied } from "./copied.ts"
import { endpointOf } from "./endpoint-name.ts"
import type { ProbedResponse } from "./probe.ts"
import {
  type AnonymousRequest,
  assetExtension,
  isCode,
  isRepeatable,
  isRepeatableAsset,
} from "./repeatable.ts"

/** One request of a rehearsal. Each release gets its own name of a fingerprinted asset. */
export type Rehearsed = AnonymousRequest & {
  readonly endpoint: string
  readonly baselineTarget?: string | undefined
}

export type Sources = {
  /** The request for the front page; links and listed paths are sent with its headers. */
  readonly front: AnonymousRequest
  readonly paths: readonly string[]
  readonly popular: readonly AnonymousRequest[]
  readonly canaryPage: Pick<ProbedResponse, "links" | "assets"> | undefined
  readonly baselinePage: Pick<ProbedResponse, "assets"> | undefined
  readonly deny: readonly string[]
  /** The patterns that the site asks crawlers to avoid. Listed paths, scripts and styles are exempt. */
  readonly disallowed: readonly string[]
}

const maxRequests = 150
const maxPerEndpoint = 10

export const rehearsed = (request: AnonymousRequest): Rehearsed => ({
  ...request,
  endpoint: endpointOf("GET", request.target),
})

/**
 * The distinct requests of a rehearsal, one of each endpoint first. Links come from the new release's page, so a page
 * that it removes together with its link is checked only if clients still request it.
 */
export function planRehearsal(sources: Sources): readonly Rehearsed[] {
  const { front, paths, popular, canaryPage, baselinePage, deny, disallowed } = sources
  const page = (target: string): Rehearsed => rehearsed({ ...front, target })
  const isAllowed = (target: string): boolean => isRepeatable(target) && !isDenied(disallowed, target)
  const assetsOf = (of: Sources["baselinePage"]): readonly string[] =>
    (of?.assets ?? []).filter(
      (target) => isRepeatableAsset(target) && (isCode(target) || !isDenied(disallowed, target)),
    )
  const baselineAssets = assetsOf(baselinePage)
  const all = [
    ...paths.map(page),
    ...assetsOf(canaryPage).flatMap((target) => {
      const baselineTarget = counterpartOf(target, baselineAssets)
      if (baselineTarget === undefined || isDenied(deny, baselineTarget)) return []
      return { ...rehearsed({ target, headers: { ...front.headers, accept: "*/*" } }), baselineTarget }
    }),
    ...popular.filter(({ target }) => isAllowed(target)).map(rehearsed),
    ...(canaryPage?.links ?? []).filter(isAllowed).map(page),
  ].filter(({ target }) => !isDenied(deny, target))
  const distinct = new Map(
    all.map((one) => [`${one.target} ${one.headers.origin} ${siteOf(one.headers)}`, one]),
  )
  return [...Map.groupBy(distinct.values(), ({ endpoint }) => endpoint).values()]
    .flatMap((same) => same.map((request, rank) => ({ request, rank })))
    .filter(({ request, rank }) => rank < maxPerEndpoint || request.baselineTarget !== undefined)
    .sort((a, b) => a.rank - b.rank)
    .slice(0, maxRequests)
    .map(({ request }) => request)
}

/** The scheme and host name that a request addresses. */
export const siteOf = (headers: AnonymousRequest["headers"]): string =>
  `${headers["x-forwarded-proto"]}://${headers.host}`

const folderOf = (target: string): string => target.replace(/\?.*/, "").replace(/[^/]*$/, "")

/** The same file, or else one of its kind. If the previous release does not serve that either, a proxy may. */
function counterpartOf(target: string, others: readonly string[]): string | undefined {
  const extension = assetExtension(target)
  if (extension === undefined) return undefined
  if (others.includes(target)) return target
  const top = (path: string): string | undefined => folderOf(path).split("/")[1]
  return others.find((other) => assetExtension(other) === extension && top(other) === top(target))
}
