import type { Policy, RegionPolicy } from "../core/model/policy.ts"
import { featuresOf } from "../core/model/routers.ts"
import { parseIpRange } from "../lib/ip-range.ts"
import type { Yaml } from "./document.ts"
import type { File } from "./schema.ts"

/** Checks the keys that describe how traffic reaches the instances. */
export function checkIngress(yaml: Yaml, file: File, policy: Policy): void {
  const conflict = protocolConflict(file, policy)
  if (conflict) yaml.problem("C210", ["run", "protocol"], `run.protocol: ${policy.run.protocol} ${conflict}`)
  if (policy.run.health.service !== undefined && policy.run.protocol !== "grpc")
    yaml.problem(
      "C210",
      ["run", "health", "service"],
      "run.health.service applies only to gRPC; set run.protocol: grpc, or remove it",
    )
  for (const [i, region] of policy.regions.entries()) {
    for (const [at, range] of (region.trustedProxies ?? []).entries())
      if (!parseIpRange(range))
        yaml.problem(
          "C208",
          ["regions", i, "trustedProxies", at],
          `trustedProxies: "${range}" is invalid; use an IP address or a range such as 10.0.0.0/8`,
        )
    const problem = routersProblem(region, policy)
    if (problem) yaml.problem("C210", ["regions", i, "routers"], problem)
  }
}

function protocolConflict(file: File, { run, router }: Policy): string | undefined {
  if (run.protocol === undefined) return undefined
  if (!featuresOf(router).http2) return `is not supported with router: ${router}; use router: embedded`
  if (file.static !== undefined) return "does not apply to a static site; remove it"
  if (file.responses !== undefined)
    return "cannot be combined with responses, which uses HTTP/1.1; remove responses"
  const hasPath = typeof file.run?.health === "object" && file.run.health.path !== undefined
  return run.protocol === "grpc" && hasPath
    ? "uses the gRPC health service; remove run.health.path, or use protocol: http2"
    : undefined
}

function routersProblem(
  { name, routers = [], servers }: RegionPolicy,
  { router, regions }: Policy,
): string | undefined {
  const joined = routers.filter((server) => server !== "local")
  if (joined.length === 0) return undefined
  if (!featuresOf(router).replicas)
    return `routers is not supported with router: ${router}; use router: embedded`
  const foreign = joined.find((server) => !servers.includes(server))
  if (foreign)
    return `routers: "${foreign}" is not a server of this region; add it to servers, or remove it from routers`
  const local = regions.find(
    (one) => (one.name === name || one.mirror?.from === name) && one.servers.includes("local"),
  )
  return (
    local &&
    `routers on other servers cannot reach instances on "local", which listen on loopback; list only joined servers in region "${local.name}"`
  )
}
