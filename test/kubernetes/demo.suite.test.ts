import assert from "node:assert/strict"
import { spawn } from "node:child_process"
import { chmodSync } from "node:fs"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { agentFolderMode } from "../../src/installation/folders.ts"
import type { ClusterApi } from "../../src/ports/cluster-api.ts"
import { becomesTrue, until } from "../../src/testing/wait.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { expectDemo } from "../demo/run-demo.ts"
import { clusterObstacle, type RealCluster, realCluster } from "../support/kubernetes.ts"
import { inPart } from "../support/part.ts"
import { leftIn, openNamespace } from "./place.ts"

const back = { outcome: "rolled-back", locked: true, quarantined: true }
const kinds = [
  { args: ["--bad", "errors"], ends: { ...back, region: "prod3", metric: "error_rate" } },
  { args: ["--bad", "slow"], ends: { ...back, region: "prod3", metric: "latency_p95" } },
  { args: ["--bad", "crash"], ends: { ...back, region: "prod3" } },
  { args: ["--bad", "leak"], ends: { ...back, region: "prod3" } },
  {
    args: ["--bad", "wrong"],
    ends: { ...back, region: "sandbox2", metric: "answers", harmedRequests: 0 },
  },
  { args: ["--bad", "blind"], ends: { outcome: "held", locked: false, quarantined: false } },
]

/** Names all that a demo left for good. The kubelet removes a pod some seconds after its end. */
async function remains(api: ClusterApi): Promise<readonly string[]> {
  const gone = async () => (await objectsIn(api)).length === 0
  await becomesTrue(gone, 30_000)
  return objectsIn(api)
}

/** Pods, their Secrets and the claim of an agent. */
async function objectsIn(api: ClusterApi): Promise<readonly string[]> {
  const path = "apis/coordination.k8s.io/v1 leases"
  const found = await api.call({ method: "GET", path, signal: AbortSignal.timeout(10_000) })
  const { items } = found as { readonly items: readonly { readonly metadata: { readonly name: string } }[] }
  return [...(await leftIn(api)), ...items.map(({ metadata }) => `the lease ${metadata.name}`)]
}

/** Ctrl-C while pods serve. */
async function interrupt(flags: readonly string[], api: ClusterApi): Promise<void> {
  const demo = spawn("bin/immunity", ["demo", "--yes", "--port", "0", ...flags], { stdio: "ignore" })
  const ended = new Promise<number | null>((resolve) => demo.once("exit", resolve))
  await until("pods of the demo", async () => (await leftIn(api)).length > 2)
  demo.kill("SIGINT")
  expect(await ended).toBe(130)
  expect(await remains(api)).toEqual([])
}

describe.skipIf(clusterObstacle() !== undefined)("the demo with pods, all in one namespace,", () => {
  let dir: string
  let cluster: RealCluster | undefined
  let namespace: Awaited<ReturnType<typeof openNamespace>>

  beforeAll(async () => {
    dir = temporaryFolder("immunity-pods")
    cluster = await realCluster()
    assert(cluster)
    chmodSync(dir, agentFolderMode())
    namespace = await openNamespace(cluster, dir)
  })

  afterAll(async () => {
    await namespace?.registry.stop()
    cluster?.close()
    removeFolder(dir)
  })

  for (const kind of inPart(kinds))
    it(`ends as ${kind.ends.outcome} with ${kind.args.join(" ")}, and leaves nothing`, async () => {
      const { own, flags } = namespace
      await expectDemo(kind, flags(own.kubeconfig))
      expect(await remains(own.admin)).toEqual([])
    })

  it("leaves nothing after an interrupt", async () => {
    const { own, flags } = namespace
    await interrupt(flags(own.kubeconfig), own.admin)
  })
})
