import { basename, dirname, join, resolve } from "node:path"
import type { RunAgent } from "../agent/run-agent.ts"
import { totalOf } from "../engine/analysis/counter-sum.ts"
import { keepAgentFiles } from "../installation/chart/agent-files.ts"
import { compressJson, decompressJson } from "../installation/chart/compressed-json.ts"
import { chart, routerSelector } from "../installation/chart/names.ts"
import { certificateNames, readPodCredentials } from "../installation/chart/pod-credentials.ts"
import type { ComputeChoice } from "../installation/compute-choice.ts"
import { exit, Stop } from "../lib/exit.ts"
import type { RouterConnection } from "../ports/router.ts"
import type { RouterSnapshot } from "../protocol/router.ts"
import { systemClock } from "../providers/clock/system.ts"
import { clusterSecrets } from "../providers/cluster/index.ts"
import { clusterApi, openAccess, watchPods } from "../providers/compute/index.ts"
import { Replicas, remoteRouter, replicatedRouter, routers } from "../providers/router/index.ts"
import { logTo } from "../telemetry/log.ts"

export type AgentPod = {
  readonly routerDir: string
  readonly network: RunAgent["network"]
  /** The router beside the agent, together with the router pods. */
  readonly openRouter: () => RouterConnection
  readonly close: () => Promise<void>
}

/** Prepares an agent that runs as a pod of the Helm chart, on a disk that may be empty. */
export async function openAgentPod(
  dir: string,
  compute: ComputeChoice,
  tlsFolder: string,
): Promise<AgentPod> {
  if (compute.kind !== "kubernetes")
    throw new Stop(exit.usage, `--in-cluster requires --compute kubernetes, not ${compute.kind}`)
  if (basename(dir) !== "agent")
    throw new Stop(exit.usage, `--in-cluster requires a --dir that ends in /agent, not ${dir}`)
  const credentials = readPodCredentials(tlsFolder, "agent")
  const [root, clock, log] = [dirname(resolve(dir)), systemClock, logTo(process.stdout.fd)]
  const routerDir = join(root, "router")
  const api = clusterApi(await openAccess(compute))
  const secrets = clusterSecrets(api)
  const files = await keepAgentFiles({ root, secrets, clock, log })
  const ending = new AbortController()

  const openRouter = (): RouterConnection => {
    const tls = { ...credentials, servername: certificateNames.router }
    const replicas = new Replicas((address) => remoteRouter(address, tls))
    void watchPods(
      {
        api,
        clock,
        selector: routerSelector,
        onChange: (pods) =>
          replicas.update(pods.map((pod) => ({ ...pod, address: `${pod.host}:${chart.routerPort}` }))),
        onProblem: (problem) => log.warn({ part: "routers" }, problem),
      },
      ending.signal,
    )
    return replicatedRouter({
      primary: routers.embedded({ dir: routerDir }),
      replicas,
      clock,
      snapshots: {
        async load(signal) {
          const data = (await secrets.read(chart.routesSecret, signal))?.[chart.routesKey]
          return data && (decompressJson(data) as RouterSnapshot)
        },
        save: (snapshot, signal) =>
          secrets.write(chart.routesSecret, { [chart.routesKey]: compressJson(snapshot) }, signal),
      },
      sum: totalOf,
      logDir: join(root, "access"),
    })
  }
  return {
    routerDir,
    network: { port: chart.agentPort, credentials },
    openRouter,
    close: () => {
      ending.abort()
      return files.close()
    },
  }
}
