import { spawn } from "node:child_process"
import type { ClusterApi } from "../../src/ports/cluster-api.ts"
import { until } from "../../src/testing/wait.ts"
import { runDemos } from "../demo/run-demo.ts"
import type { RealCluster } from "../support/kubernetes.ts"
import { leftIn, onCluster, openNamespace, say } from "./place.ts"

/**
 * Runs the demo with pods once for each kind of bad commit, all in one namespace, which must be empty after each;
 * then interrupts one: node test/kubernetes/demo.ts [KIND | interrupt]
 */
const [, , only] = process.argv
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
  await until("an empty namespace", gone, 30_000).catch(() => undefined)
  return objectsIn(api)
}

/** Pods, their Secrets and the claim of an agent. */
async function objectsIn(api: ClusterApi): Promise<readonly string[]> {
  const path = "apis/coordination.k8s.io/v1 leases"
  const found = await api.ask({ method: "GET", path, signal: AbortSignal.timeout(10_000) })
  const { items } = found as { readonly items: readonly { readonly metadata: { readonly name: string } }[] }
  return [...(await leftIn(api)), ...items.map(({ metadata }) => `the lease ${metadata.name}`)]
}

/** Ctrl-C while pods serve. */
async function interrupt(flags: readonly string[], api: ClusterApi): Promise<void> {
  const demo = spawn("bin/immunity", ["demo", "--yes", "--port", "0", ...flags], { stdio: "ignore" })
  const ended = new Promise<number | null>((resolve) => demo.once("exit", resolve))
  await until("pods of the demo", async () => (await leftIn(api)).length > 2)
  demo.kill("SIGINT")
  const [code, left] = [await ended, await remains(api)]
  if (code !== 130 || left.length > 0)
    throw new Error(`an interrupted demo ended with ${code} and left ${left.join(", ") || "nothing"}`)
  say("an interrupted demo left nothing")
}

await onCluster("no demo ran with pods.", async (cluster: RealCluster, dir: string) => {
  const { registry, own, flags } = await openNamespace(cluster, dir)
  try {
    const chosen = kinds.filter(({ args }) => only === undefined || args.includes(only))
    if (only !== "interrupt") await runDemos(chosen, flags(own.kubeconfig), () => remains(own.admin))
    if (only === undefined || only === "interrupt") await interrupt(flags(own.kubeconfig), own.admin)
  } finally {
    await registry.stop()
  }
})
