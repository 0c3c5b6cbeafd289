import { execFileSync } from "node:child_process"
import { chmodSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { shutdownAgent } from "../../src/agent/client.ts"
import { socketPath } from "../../src/agent/server.ts"
import type { InstanceView } from "../../src/api/contract/views.ts"
import { agentFolderMode } from "../../src/installation/folders.ts"
import type { ClusterApi } from "../../src/ports/cluster-api.ts"
import { becomesTrue, until } from "../../src/testing/wait.ts"
import { buildBaseImage } from "../../src/tools/containers/base-image.ts"
import { startEngine } from "../../src/tools/containers/own-engine.ts"
import { processesOf, removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import type { ControlPlane } from "../support/control-plane.ts"
import { type RealCluster, realCluster } from "../support/kubernetes.ts"
import { login, realRegistry } from "../support/registry.ts"

/** Runs `act` on a new cluster with a folder of its own, or calls `skip` where no cluster can run. */
export async function onCluster(
  skip: (reason: string) => void,
  act: (cluster: RealCluster, dir: string) => Promise<void>,
  options?: Parameters<typeof realCluster>[0],
): Promise<void> {
  const cluster = await realCluster(options)
  if (!cluster) return skip("no Kubernetes cluster can run here")
  const dir = temporaryFolder("immunity-pods")
  chmodSync(dir, agentFolderMode())
  try {
    await act(cluster, dir)
  } finally {
    cluster.close()
    removeFolder(dir)
  }
}

export type Place = Awaited<ReturnType<typeof openPlace>>

/** A registry, and a namespace whose pods may fetch its images; throws where no registry can run. */
export async function openNamespace(cluster: RealCluster, dir: string, namespace = "shop") {
  const registry = await realRegistry(join(dir, "registry"))
  if (!registry) throw new Error("there is no registry")
  const loginFile = join(dir, "login")
  writeFileSync(loginFile, login, { mode: 0o600 })
  const images = ["--registry", `${registry.host}/team/images`, "--registry-login", loginFile]
  return {
    registry,
    own: await cluster.namespace(namespace, registry.host),
    /** The flags for pods with the rights of this kubeconfig. */
    flags: (kubeconfig: string): readonly string[] => [
      ...["--compute", "kubernetes", "--kubeconfig", kubeconfig],
      ...images,
    ],
  }
}

/** The same with an engine, for the agents of a test; throws where one cannot run. */
export async function openPlace(cluster: RealCluster, dir: string, namespace = "shop") {
  const { registry, own, flags } = await openNamespace(cluster, dir, namespace)
  const engine = await startEngine(join(dir, "engine"))
  if ("impossible" in engine) throw new Error(engine.impossible)
  const [file, ...before] = engine.command
  const base = await buildBaseImage(engine.socket)
  execFileSync(file, [...before, "tag", base, "localhost/immunity-base"], { env: engine.env })
  return {
    registry: registry.host,
    engine,
    own,
    /** The flags of `serve` and `agent` for pods with the rights of this kubeconfig. */
    flags: (kubeconfig: string): readonly string[] => [...flags(kubeconfig), "--engine", engine.socket],
    close: async () => {
      engine.close()
      await registry.stop()
    },
  }
}

/** Ends a pod as a drained node does; resolves when another one serves in its place. */
export async function evict(plane: ControlPlane, pods: ClusterApi): Promise<string> {
  const serving = async () => {
    const all = await plane.call<readonly InstanceView[]>("GET", "/v1/apps/shop/servers")
    return all.filter(({ state, weight }) => state === "ready" && weight === 100).map(({ id }) => id)
  }
  // The previous release keeps its share for a moment after a rollout has succeeded.
  const before = await until("one release to have all traffic", async () => {
    const ids = await serving()
    return ids.length > 0 ? ids : undefined
  })
  const [victim = ""] = before
  const body = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name: victim } }
  await pods.call({
    method: "POST",
    path: `pods/${victim}/eviction`,
    body,
    signal: AbortSignal.timeout(10_000),
  })
  await until("another pod in the place of the evicted one", async () => {
    const now = await serving()
    return (now.length === before.length && !now.includes(victim)) || undefined
  })
  const events = await plane.timeline("shop")
  const lost = events.find(({ title }) => title === `Instance ${victim} was lost`)
  if (!lost) throw new Error(`the end of ${victim} was not told as the cluster's`)
  return lost.because
}

/** The names of the objects of these kinds that agents have in a namespace. */
export async function leftIn(
  api: ClusterApi,
  kinds: readonly string[] = [
    "pods",
    "secrets",
    "apis/apps/v1 replicasets",
    "apis/batch/v1 jobs",
    "apis/policy/v1 poddisruptionbudgets",
    "apis/autoscaling/v2 horizontalpodautoscalers",
  ],
): Promise<readonly string[]> {
  const names = async (path: string) => {
    const query = { labelSelector: "immunity.agent" }
    const found = await api.call({ method: "GET", path, query, signal: AbortSignal.timeout(10_000) })
    return (found as { items: { metadata: { name: string } }[] }).items.map(({ metadata }) => metadata.name)
  }
  return (await Promise.all(kinds.map(names))).flat()
}

/** Ends a control plane with its agent, its router and every pod. */
export async function endAll(plane: ControlPlane): Promise<void> {
  const { dir } = plane.options
  await plane.end("SIGTERM")
  await shutdownAgent(socketPath(join(dir, "agent")), AbortSignal.timeout(30_000)).catch(() => undefined)
  await becomesTrue(() => processesOf(dir).length === 0, 60_000)
}
