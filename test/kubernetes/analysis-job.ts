import { execFile } from "node:child_process"
import { readFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { promisify } from "node:util"
import { expect } from "vitest"
import { parse } from "yaml"
import { exit } from "../../src/lib/exit.ts"
import { until } from "../../src/testing/wait.ts"
import { programs, type RealCluster } from "../support/kubernetes.ts"

/**
 * Runs the Job of the Argo Rollouts template in a restricted namespace, which refuses its pod without the security
 * context. The nodes must have Immunity's image.
 */
export async function runAnalysisJob(cluster: RealCluster): Promise<void> {
  const { admin } = await cluster.namespace("analysis", "registry.example.com")
  const create = (path: string, body: object) =>
    admin.call({ method: "POST", path, body, signal: AbortSignal.timeout(60_000) })
  const kubectl = async (...args: readonly string[]): Promise<string> => {
    const all = ["--kubeconfig", cluster.kubeconfig, "--namespace", admin.namespace, ...args]
    return (await promisify(execFile)(join(programs, "kubectl"), all)).stdout
  }
  let queries = 0
  const withoutSeries = createServer((_, response) => {
    queries++
    response.setHeader("content-type", "application/json")
    response.end(JSON.stringify({ status: "success", data: { resultType: "vector", result: [] } }))
  }).unref()
  await new Promise<void>((resolve) => withoutSeries.listen(0, cluster.gateway, resolve))
  const prometheus = `http://${cluster.gateway}:${(withoutSeries.address() as AddressInfo).port}`
  const job = jobWith({ image: "localhost/immunity", prometheus, "canary-hash": "new", "stable-hash": "old" })
  const { spec } = job.spec.template
  spec.containers[0].imagePullPolicy = "Never"
  spec.containers[0].args.push("--warmup=0s", "--for=5s", "--interval=1s", "--delay=0s")

  const bare = JSON.parse(
    JSON.stringify(spec, (key, value) => (key === "securityContext" ? undefined : value)),
  )
  await expect(create("pods", { metadata: { name: "bare" }, spec: bare })).rejects.toThrow(
    'violates PodSecurity "restricted',
  )
  await create("apis/batch/v1 jobs", job)

  const codes = "jsonpath={.items[*].status.containerStatuses[*].state.terminated.exitCode}"
  const code = await until(
    "the analysis to end",
    async () => (await kubectl("get", "pods", "--output", codes)) || undefined,
  )
  withoutSeries.close()
  expect([Number(code), await kubectl("logs", "job/analysis")]).toEqual([
    exit.noData,
    expect.stringContaining("No data"),
  ])
  expect(queries).toBeGreaterThan(0)
}

/** The Job with the template's arguments filled in, as Argo Rollouts does. */
function jobWith(given: Readonly<Record<string, string>>) {
  const { args, metrics } = parse(readFileSync("deploy/connections/argo-rollouts.yaml", "utf8")).spec
  const defaults = args.map(({ name, value }: Readonly<Record<string, string>>) => [name, value])
  const values = { ...Object.fromEntries(defaults), ...given }
  const text = JSON.stringify(metrics[0].provider.job).replaceAll(
    /\{\{args\.(.+?)\}\}/g,
    (_, name) => values[name],
  )
  return { apiVersion: "batch/v1", kind: "Job", metadata: { name: "analysis" }, ...JSON.parse(text) }
}
