import type { PathPolicy, RegionPolicy } from "../core/model/policy.ts"
import { featuresOf } from "../core/model/routers.ts"
import { isWildcard } from "../lib/wildcard-host.ts"
import type { Yaml } from "./document.ts"
import type { File, RegionFile } from "./schema.ts"
import { hostsOf } from "./units.ts"

export const addressesOf = ({
  name: region,
  host,
  redirect,
  paths,
  password,
}: RegionFile): Pick<RegionPolicy, "hosts" | "mainHost" | "redirects" | "paths" | "password"> => ({
  ...(host === undefined
    ? {}
    : { hosts: hostsOf(host), mainHost: hostsOf(host).find((one) => !isWildcard(one)) }),
  ...(redirect === undefined ? {} : { redirects: hostsOf(redirect) }),
  ...(paths && { paths: pathsOf(paths, region) }),
  ...(password === undefined ? {} : { password }),
})

const pathsOf = (paths: NonNullable<RegionFile["paths"]>, ownRegion: string): readonly PathPolicy[] =>
  Object.entries(paths).map(([prefix, target]) => {
    const { app, region = ownRegion, strip } = typeof target === "string" ? { app: target } : target
    return { prefix, app, region, ...(strip && { strip }) }
  })

/** Checks the host names of each region, and the keys that only the built-in router implements. */
export function checkAddresses(yaml: Yaml, file: File): void {
  checkNames(yaml, file)
  const unsupported = (path: readonly (string | number)[]): void =>
    yaml.problem(
      "C210",
      path,
      `${path.at(-1)} is not supported with router: ${file.router ?? "alb"}; remove it, or use router: embedded`,
    )
  const hasRules = featuresOf(file.router).requestRules && !file.regions.some(({ aws }) => aws)
  if (!hasRules && file.previews?.password !== undefined) unsupported(["previews", "password"])
  for (const [i, region] of file.regions.entries()) {
    for (const key of ["redirect", "paths", "password"] as const)
      if (!hasRules && region[key] !== undefined) unsupported(["regions", i, key])
    const [first] = hostsOf(region.host ?? [])
    if (region.redirect !== undefined && (first === undefined || isWildcard(first)))
      yaml.problem(
        "C102",
        ["regions", i, "redirect"],
        "redirect leads to the first name in host; add a host that is not a wildcard, and list it first",
      )
    for (const { prefix, app } of pathsOf(region.paths ?? {}, region.name))
      if (app === file.app)
        yaml.problem(
          "C202",
          ["regions", i, "paths", prefix],
          `${app} is this application, which already gets every path that is not listed; name another application, or remove ${prefix}`,
        )
  }
}

/** A host name can belong to only one region, which either serves it or redirects it. */
function checkNames(yaml: Yaml, { regions }: File): void {
  const owners = new Map<string, string>()
  for (const [i, region] of regions.entries())
    for (const key of ["host", "redirect"] as const) {
      const value = region[key] ?? []
      for (const [j, written] of [value].flat().entries()) {
        const path = ["regions", i, key, ...(Array.isArray(value) ? [j] : [])]
        const [host = ""] = hostsOf(written)
        const owner = owners.get(host)
        if (host === "") yaml.problem("C105", path, `"${written}" is not a valid host name`)
        else if (owner === undefined) owners.set(host, region.name)
        else
          yaml.problem(
            "C203",
            path,
            `${written} is already routed to region "${owner}"; use each host name only once`,
          )
      }
    }
}
