import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { afterAll } from "vitest"
import type { ClusterApi } from "../../src/ports/cluster-api.ts"
import type { Compute, GroupRequest, Groups } from "../../src/ports/compute.ts"
import { addressesIn, provenancesIn } from "../../src/providers/builder/index.ts"
import { systemClock } from "../../src/providers/clock/system.ts"
import { kubernetesCompute } from "../../src/providers/compute/index.ts"
import { removeFolder } from "../../src/tools/demo/leftovers.ts"
import { specOf } from "../../src/tools/driver-check/compute-world.ts"
import { realEngine } from "../support/engine.ts"
import { realCluster } from "../support/kubernetes.ts"
import { login, realRegistry } from "../support/registry.ts"

/** A cluster, a registry and an engine until the end of the test file; undefined where one of them cannot run. */
export async function computeCluster() {
  const folder = mkdtempSync(join(tmpdir(), "immunity-registry-"))
  const cluster = await realCluster()
  const registry = cluster && (await realRegistry(folder))
  const engine =
    registry &&
    (await realEngine({ repository: `${registry.host}/team/images`, login }, ["/usr/bin/sh", "/usr/bin/cp"]))
  const close = async (): Promise<void> => {
    cluster?.close()
    await engine?.close()
    await registry?.stop()
    removeFolder(folder)
  }
  // Hooks do not run if all tests are skipped.
  if (!cluster || !registry || !engine) return void (await close())
  afterAll(close)
  const imageAt = addressesIn(provenancesIn(engine.images), { publish: async () => undefined })
  return {
    cluster,
    registry,
    engine,
    imageAt,
    computeFor: (
      dir: string,
      api: ClusterApi,
      ending: AbortSignal,
      key = "abcdefabcdef",
      podFields = false,
    ): Compute =>
      kubernetesCompute({
        dir,
        api,
        clock: systemClock,
        key,
        ending,
        imageAt,
        podFields,
        workingFolderOf: async () => "/app",
      }),
    groupOf: (id: string, more: Partial<GroupRequest> = {}): GroupRequest => ({
      ...specOf(id, engine.digest),
      serves: { route: "papi/prod", pool: "r1" },
      revision: 1,
      size: 1,
      min: 1,
      without: [],
      reason: "a test",
      configuration: { version: 1, values: { KEY: { plain: "secret" } } },
      ...more,
    }),
  }
}

export function groupsOf({ groups }: Compute): Groups {
  if (!groups) throw new Error("the provider has no groups")
  return groups
}

/** The fields that the "restricted" pod security level requires of every container. */
export const restrictedContext = {
  runAsNonRoot: true,
  runAsUser: 60_601,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ["ALL"] },
  seccompProfile: { type: "RuntimeDefault" },
}
