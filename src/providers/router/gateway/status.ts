import type { GatewayName } from "./objects.ts"

type Condition = {
  readonly type: string
  readonly status: string
  readonly reason?: string
  readonly message?: string
  readonly observedGeneration?: number
}

export type HttpRoute = {
  readonly metadata: { readonly name: string; readonly namespace: string; readonly generation: number }
  readonly spec: {
    readonly rules?: readonly {
      readonly backendRefs?: readonly { readonly name: string; readonly weight?: number }[]
    }[]
  }
  readonly status?: {
    readonly parents?: readonly {
      readonly parentRef: { readonly name: string; readonly namespace?: string }
      readonly conditions?: readonly Condition[]
    }[]
  }
}

type Weighted = Pick<HttpRoute, "spec">

/** The Services whose share of the traffic is larger in `wanted` than in the present HTTPRoute, if there is one. */
export function growingServices(
  present: Weighted | undefined,
  wanted: Weighted | undefined,
): ReadonlySet<string> {
  const before = sharesIn(present)
  const growing = [...sharesIn(wanted)].filter(([name, share]) => share > (before.get(name) ?? 0))
  return new Set(growing.map(([name]) => name))
}

function sharesIn(route: Weighted | undefined): ReadonlyMap<string, number> {
  const backends = route?.spec.rules?.flatMap(({ backendRefs = [] }) => backendRefs) ?? []
  const total = backends.reduce((sum, { weight = 1 }) => sum + weight, 0)
  return new Map(backends.map(({ name, weight = 1 }) => [name, weight / Math.max(1, total)]))
}

/** Why the gateway does not use the present HTTPRoute yet; undefined when it does. */
export function obstacleOf(route: HttpRoute, gateway: GatewayName): string | undefined {
  const { name, generation, namespace: own } = route.metadata
  const output = route.status?.parents?.find(
    ({ parentRef }) => parentRef.name === gateway.name && (parentRef.namespace ?? own) === gateway.namespace,
  )
  const conditions = (output?.conditions ?? []).filter(
    ({ observedGeneration }) => (observedGeneration ?? generation) >= generation,
  )
  const isAccepted = conditions.some(({ type, status }) => type === "Accepted" && status === "True")
  const refused = conditions.find(
    ({ type, status }) => /^(Accepted|ResolvedRefs)$/.test(type) && status === "False",
  )
  const who = `the Gateway ${gateway.namespace}/${gateway.name}`
  if (refused) return `${who} rejected the HTTPRoute ${name}: ${refused.message || refused.reason}`
  return isAccepted ? undefined : `${who} has not reported a status for the HTTPRoute ${name}`
}

export type EndpointSlice = {
  readonly endpoints?:
    | readonly {
        readonly conditions?: { readonly ready?: boolean | null }
        readonly targetRef?: { readonly name?: string }
      }[]
    | null
}

/** The names of the pods to which a Service leads. */
export const readyPods = (slices: readonly EndpointSlice[]): ReadonlySet<string> =>
  new Set(
    slices.flatMap(({ endpoints }) =>
      (endpoints ?? []).flatMap(({ conditions, targetRef }) =>
        conditions?.ready !== false && targetRef?.name !== undefined ? [targetRef.name] : [],
      ),
    ),
  )
