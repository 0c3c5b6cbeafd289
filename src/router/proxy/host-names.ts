import { wildcardFor } from "../../lib/wildcard-host.ts"

/** The part of a Host header that names the route: lowercase, without port and final dot. */
export function hostName(host: string): string {
  const port = host.startsWith("[") ? host.indexOf("]") + 1 : host.indexOf(":")
  const name = port > 0 ? host.slice(0, port) : host
  return (name.endsWith(".") ? name.slice(0, -1) : name).toLowerCase()
}

/** The entry for a Host header: that of its own name, or else that of its wildcard. */
export function byHost<T>(entries: ReadonlyMap<string, T>, host: string): T | undefined {
  const name = hostName(host)
  return entries.get(name) ?? (name.indexOf(".") > 0 ? entries.get(wildcardFor(name)) : undefined)
}
