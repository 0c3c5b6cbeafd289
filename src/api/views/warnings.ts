import type { ClusterView } from "../../engine/cluster/cluster-view.ts"

/** The warnings of an application's instances and of the servers that run them, each once. */
export function warningsIn(cluster: ClusterView | undefined): readonly string[] {
  const all = [...(cluster?.servers.values() ?? [])]
    .filter(({ instances }) => instances.length > 0)
    .flatMap(({ server, warnings = [], instances }) => [
      ...warnings.map((warning) => `Server ${server}: ${warning}`),
      ...instances.flatMap((instance) => instance.warnings ?? []),
    ])
  return [...new Set(all)].sort()
}
