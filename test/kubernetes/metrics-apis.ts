import { readFileSync } from "node:fs"
import { createServer } from "node:https"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import type { RealCluster } from "../support/kubernetes.ts"

const version = "v1beta1"

/** Serves the metric `load` to the cluster's real autoscalers, as a metrics adapter does. */
export async function externalMetric(cluster: RealCluster): Promise<{ value: number }> {
  const metric = { value: 1 }
  await serveMetrics(cluster, "external.metrics.k8s.io", "load", "ExternalMetricValueList", () => [
    { metricName: "load", timestamp: new Date().toISOString(), value: String(metric.value) },
  ])
  return metric
}

/** Serves the CPU usage of each container of these pods, as metrics-server does. */
export function cpuMetrics(
  cluster: RealCluster,
  pods: readonly string[],
  usage: Readonly<Record<string, string>>,
): Promise<void> {
  const containers = Object.entries(usage).map(([name, cpu]) => ({ name, usage: { cpu } }))
  return serveMetrics(cluster, "metrics.k8s.io", "pods", "PodMetricsList", () =>
    pods.map((name) => ({
      metadata: { name },
      timestamp: new Date().toISOString(),
      window: "1s",
      containers,
    })),
  )
}

async function serveMetrics(
  cluster: RealCluster,
  group: string,
  resource: string,
  kind: string,
  items: () => readonly object[],
): Promise<void> {
  const [cert, key] = ["crt", "key"].map((ending) =>
    readFileSync(join(cluster.dir, "certs", `apiserver.${ending}`)),
  )
  const server = createServer({ cert, key }, (request, response) => {
    const apiVersion = `${group}/${version}`
    const resources = [{ name: resource, namespaced: true, kind, verbs: ["get"] }]
    const body = request.url?.includes(`/${resource}`)
      ? { apiVersion, kind, items: items() }
      : { apiVersion: "v1", kind: "APIResourceList", groupVersion: apiVersion, resources }
    const status = request.url?.startsWith(`/apis/${apiVersion}`) ? 200 : 404
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body))
  })
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  server.unref()
  const name = group.replaceAll(".", "-")
  await cluster.create("/api/v1/namespaces/default/services", {
    metadata: { name },
    spec: { type: "ExternalName", externalName: "localhost" },
  })
  await cluster.create("/apis/apiregistration.k8s.io/v1/apiservices", {
    metadata: { name: `${version}.${group}` },
    spec: {
      group,
      version,
      service: { namespace: "default", name, port: (server.address() as AddressInfo).port },
      insecureSkipTLSVerify: true,
      groupPriorityMinimum: 100,
      versionPriority: 100,
    },
  })
}
