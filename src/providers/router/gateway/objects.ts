import { maxGatewayWeight } from "../../../core/model/routers.ts"
import type { RouteSpec } from "../../../core/state/effects.ts"
import { poolLabel, serviceOf } from "../../../lib/kubernetes-names.ts"
import { agentLabel } from "../../../ports/cluster-api.ts"
import { portInside } from "../../../ports/containers.ts"

const group = "gateway.networking.k8s.io"
export const httpRoutes = `apis/${group}/v1 httproutes`
export const endpointSlices = "apis/discovery.k8s.io/v1 endpointslices"

/** A Gateway, and perhaps one of its listeners. */
export type GatewayName = {
  readonly namespace: string
  readonly name: string
  readonly listener?: string | undefined
}

export type ClusterObject = {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string; readonly labels: Readonly<Record<string, string>> }
  readonly spec: object
}

/** The path of an object below its namespace. */
export const pathOf = ({ kind, metadata }: ClusterObject): string =>
  `${kind === "Service" ? "services" : httpRoutes}/${metadata.name}`

/** The path of the HTTPRoute of a route. */
export const httpRouteOf = (route: string): string => `${httpRoutes}/${nameOf(route)}`

export const nameOf = (route: string): string => route.replaceAll("/", "-")

/** Why a gateway cannot serve a route. */
export function routeProblem({ hosts, sticky, mirror }: RouteSpec): string | undefined {
  if (!hosts?.length) return "a gateway routes by host name; set host for this region"
  if (hosts.length > 16) return `a gateway supports at most 16 hosts per region, not ${hosts.length}`
  if (sticky.by !== "none") return "a gateway does not support sticky sessions; remove sticky"
  return mirror && "a gateway does not support request mirroring; mirror a region that has no host"
}

/** The objects for these routes. Each HTTPRoute follows the Services that it references. */
export function objectsFor(
  routes: readonly RouteSpec[],
  gateway: GatewayName,
  agent: string,
): readonly ClusterObject[] {
  const labels = { "app.kubernetes.io/managed-by": "immunity", [agentLabel]: agent }
  return routes.flatMap(({ route, hosts = [], pools }): readonly ClusterObject[] => {
    if (pools.length === 0) return []
    const services = pools.map(({ pool }): ClusterObject => {
      const name = serviceOf(route, pool)
      const ports = [{ name: "http", port: 80, targetPort: portInside, protocol: "TCP" }]
      const spec = { selector: { [poolLabel]: name }, ports }
      return { apiVersion: "v1", kind: "Service", metadata: { name, labels }, spec }
    })
    const { namespace, name, listener } = gateway
    const weights = backendWeights(pools.map(({ weight }) => weight))
    const parent = { group, kind: "Gateway", namespace, name }
    return [
      ...services,
      {
        apiVersion: `${group}/v1`,
        kind: "HTTPRoute",
        metadata: { name: nameOf(route), labels },
        spec: {
          parentRefs: [listener === undefined ? parent : { ...parent, sectionName: listener }],
          hostnames: hosts,
          rules: [
            {
              backendRefs: pools.map(({ pool }, index) => ({
                group: "",
                kind: "Service",
                name: serviceOf(route, pool),
                port: 80,
                weight: weights[index],
              })),
            },
          ],
        },
      },
    ]
  })
}

/** Whole numbers in the ratio of these percentages. The smallest share sets the scale, so it is not rounded. */
export function backendWeights(percents: readonly number[]): readonly number[] {
  if (percents.every(Number.isInteger)) return percents
  const smallest = Math.min(...percents.filter((percent) => percent > 0))
  const units = Math.max(1, Math.floor((maxGatewayWeight * smallest) / Math.max(...percents)))
  return percents.map((percent) => Math.min(maxGatewayWeight, Math.round((percent / smallest) * units)))
}

/** Whether an object of the cluster has each wanted field; the server adds others. */
export function covers(found: unknown, wanted: unknown): boolean {
  if (typeof wanted !== "object" || wanted === null) return found === wanted
  if (typeof found !== "object" || found === null) return false
  if (Array.isArray(wanted) && (!Array.isArray(found) || found.length !== wanted.length)) return false
  return Object.entries(wanted).every(([key, value]) =>
    covers((found as Readonly<Record<string, unknown>>)[key], value),
  )
}
