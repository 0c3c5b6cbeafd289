import { globSync, readFileSync, realpathSync, statSync } from "node:fs"

/** A server in a container is missing from this network's table, but shares its socket in one of these places. */
const usualPlaces = [
  "/run/*",
  "/run/*/{*,.s.*}",
  "/tmp/{*,.s.*}",
  "/var/lib/mysql/*",
  "/cloudsql/*",
  "/cloudsql/*/.s.*",
]

/** They resolve the names of users and hosts. */
const nameService = /\/(nscd|nslcd|sss|userdb|resolve)\//

/** The Unix sockets in this machine's file system, which a network namespace leaves reachable. */
export function hostSockets(): readonly string[] {
  const bound = readFileSync("/proc/net/unix", "utf8").match(/(?<= )\/.*/g) ?? []
  const sockets = [...new Set(bound), ...globSync(usualPlaces)].flatMap((path) => {
    try {
      return statSync(path).isSocket() ? realpathSync(path) : []
    } catch {
      return []
    }
  })
  return [...new Set(sockets)].filter((path) => !nameService.test(path))
}
