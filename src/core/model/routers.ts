/** The features of a kind of router. Rules compare these instead of the names of routers. */
export type RouterFeatures = {
  /** It belongs to a platform, such as a cluster's gateway, and serves only regions with a host name. */
  readonly belongsToPlatform: boolean
  /** HTTP/2 and gRPC to instances. */
  readonly http2: boolean
  /** It can run on joined servers as well. */
  readonly replicas: boolean
  readonly skewProtection: boolean
  /** Requests wait for a pool, streams drain, and new instances start slowly. */
  readonly handover: boolean
  /** A timeout of 0 means no limit. */
  readonly unlimitedTimeouts: boolean
  /** Counts requests by endpoint. */
  readonly endpointCounts: boolean
  /** A custom maintenance page, and a bypass for operators. */
  readonly maintenanceOptions: boolean
  /** Paths of other applications, redirected host names and passwords. */
  readonly requestRules: boolean
}

/** The built-in router. */
export const defaultRouter = "embedded"

/** The largest weight of a backend that every Gateway accepts; it is the limit of AWS's controller. */
export const maxGatewayWeight = 999

const none: RouterFeatures = {
  belongsToPlatform: false,
  http2: false,
  replicas: false,
  skewProtection: false,
  handover: false,
  unlimitedTimeouts: false,
  endpointCounts: false,
  maintenanceOptions: false,
  requestRules: false,
}

const platform: RouterFeatures = { ...none, belongsToPlatform: true }

/** Every router by its name in immunity.yaml. */
const routers: Readonly<Record<string, RouterFeatures>> = {
  embedded: {
    ...none,
    http2: true,
    replicas: true,
    skewProtection: true,
    handover: true,
    endpointCounts: true,
    maintenanceOptions: true,
    requestRules: true,
  },
  haproxy: { ...none, unlimitedTimeouts: true },
  gateway: platform,
  alb: platform,
}

export const routerNames: readonly string[] = Object.keys(routers)

export const featuresOf = (router: string = defaultRouter): RouterFeatures => routers[router] ?? platform

export const isPlatformRouter = (router?: string): boolean => featuresOf(router).belongsToPlatform
