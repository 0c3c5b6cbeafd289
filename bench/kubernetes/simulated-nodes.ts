import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { createServer, type Server } from "node:https"
import { join } from "node:path"
import { createInterface } from "node:readline"
import type { ClusterApi } from "../../src/ports/cluster-api.ts"
import type { RealCluster } from "../../test/support/kubernetes.ts"

type Pod = {
  readonly metadata: { readonly name: string; readonly uid: string; readonly deletionTimestamp?: string }
  readonly spec: { readonly nodeName?: string; readonly containers: readonly { readonly name: string }[] }
}

/** A pod takes this long from its node to its first process, in ms. */
const startsWithin = 500
const signal = (): AbortSignal => AbortSignal.timeout(60_000)

/** Nodes without containers: each pod that is bound to one runs until it is deleted, and prints nothing. */
export class SimulatedNodes {
  readonly #pods: ClusterApi
  readonly #ending = new AbortController()
  readonly #seen = new Map<string, "running" | "ended">()
  readonly #kubelet: Server

  private constructor(pods: ClusterApi, kubelet: Server) {
    this.#pods = pods
    this.#kubelet = kubelet
  }

  static async open(cluster: RealCluster, pods: ClusterApi, count: number): Promise<SimulatedNodes> {
    const [key, cert] = [join(cluster.dir, "simulated.key"), join(cluster.dir, "simulated.crt")]
    const self = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=simulated"]
    execFileSync("openssl", [...self, "-keyout", key, "-out", cert], { stdio: "ignore" })
    const kubelet = createServer({ key: readFileSync(key), cert: readFileSync(cert) }, (_, response) => {
      response.writeHead(200).flushHeaders()
    })
    await new Promise<void>((go) => void kubelet.listen(0, "127.0.0.1", go))
    const address = kubelet.address()
    const port = typeof address === "object" && address ? address.port : 0
    for (let number = 1; number <= count; number++) await addNode(cluster, `simulated-${number}`, port)
    const nodes = new SimulatedNodes(pods, kubelet)
    void nodes.#follow()
    return nodes
  }

  close(): void {
    this.#ending.abort()
    this.#kubelet.closeAllConnections()
    this.#kubelet.close()
  }

  async #follow(): Promise<void> {
    while (!this.#ending.signal.aborted) {
      try {
        const query = { watch: "true", timeoutSeconds: "3600" }
        const open = { method: "GET", path: "pods", query, signal: this.#ending.signal } as const
        for await (const line of createInterface({ input: await this.#pods.open(open) })) {
          const { type, object } = JSON.parse(line) as { readonly type: string; readonly object: Pod }
          if (type === "DELETED") this.#seen.delete(object.metadata.uid)
          else this.#reconcile(object).catch(() => this.#seen.delete(object.metadata.uid))
        }
      } catch {
        await new Promise((go) => setTimeout(go, 100))
      }
    }
  }

  async #reconcile({ metadata: { name, uid, deletionTimestamp }, spec }: Pod): Promise<void> {
    const known = this.#seen.get(uid)
    if (spec.nodeName === undefined || known === "ended") return
    if (deletionTimestamp) {
      this.#seen.set(uid, "ended")
      await this.#report(name, spec, "Succeeded", {
        terminated: { exitCode: 0, startedAt: now(), finishedAt: now() },
      })
      const body = { gracePeriodSeconds: 0 }
      await this.#pods.call({ method: "DELETE", path: `pods/${name}`, body, signal: signal() })
    } else if (known === undefined) {
      this.#seen.set(uid, "running")
      await new Promise((go) => setTimeout(go, startsWithin))
      await this.#report(name, spec, "Running", { running: { startedAt: now() } })
    }
  }

  #report(name: string, { containers }: Pod["spec"], phase: string, state: object): Promise<unknown> {
    const containerStatuses = containers.map((container) => ({
      name: container.name,
      state,
      ready: phase === "Running",
      restartCount: 0,
      image: "simulated",
      imageID: "simulated",
    }))
    const conditions = ["ContainersReady", "Ready"].map((type) => ({
      type,
      status: phase === "Running" ? "True" : "False",
    }))
    const body = {
      status: { phase, conditions, podIP: "127.0.0.1", podIPs: [{ ip: "127.0.0.1" }], containerStatuses },
    }
    return this.#pods.call({ method: "PATCH", path: `pods/${name}/status`, body, signal: signal() })
  }
}

const now = (): string => new Date().toISOString().replace(/\.\d+/, "")

/** A node that is ready for ever: nothing here watches its heartbeat. */
async function addNode(cluster: RealCluster, name: string, port: number): Promise<void> {
  const capacity = { cpu: "64", memory: "256Gi", pods: "250" }
  await cluster.create("/api/v1/nodes", {
    metadata: { name, labels: { "kubernetes.io/hostname": name } },
    status: {
      capacity,
      allocatable: capacity,
      addresses: [{ type: "InternalIP", address: "127.0.0.1" }],
      daemonEndpoints: { kubeletEndpoint: { Port: port } },
      conditions: [
        {
          type: "Ready",
          status: "True",
          reason: "Simulated",
          message: "",
          lastHeartbeatTime: now(),
          lastTransitionTime: now(),
        },
      ],
    },
  })
}
