import { execFile } from "node:child_process"
import { chownSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { errorText } from "../../src/lib/error-text.ts"
import type { ClusterApi } from "../../src/ports/cluster-api.ts"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { Users } from "../hosts/users.ts"
import { ControlPlane } from "../support/control-plane.ts"
import { programs, type RealCluster } from "../support/kubernetes.ts"
import { login } from "../support/registry.ts"
import { repositoryInPods } from "./chart-shop.ts"

export type Pod = { readonly name: string; readonly node: string; readonly ip: string }

type PodObject = {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string }
  readonly spec: { readonly nodeName: string }
  readonly status: {
    readonly podIP: string
    readonly conditions?: readonly { readonly type: string; readonly status: string }[]
  }
}

/** Uses a new connection and a short timeout for each request, because the pod behind a Service may be lost. */
class ServiceClient extends ControlPlane {
  override async call<T>(method: string, path: string, body?: unknown, key?: string): Promise<T> {
    const response = await fetch(`${this.url}${path}`, {
      method,
      headers: {
        authorization: `Bearer ${this.token}`,
        "content-type": "application/json",
        connection: "close",
        ...(key !== undefined && { "idempotency-key": key }),
      },
      body: body === undefined ? null : JSON.stringify(body),
      signal: AbortSignal.timeout(15_000),
    })
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${await response.text()}`)
    return (await response.json()) as T
  }
}

/** A namespace of a real cluster with a Helm release of the chart. */
export class Installation {
  readonly api: ClusterApi
  readonly #cluster: RealCluster
  readonly #registry: string
  readonly #dir: string

  private constructor(cluster: RealCluster, api: ClusterApi, registry: string, dir: string) {
    this.#cluster = cluster
    this.api = api
    this.#registry = registry
    this.#dir = dir
  }

  /** Prepares the namespace as the guide does. `secrets`: additional keys of the Secret `immunity`. */
  static async open(
    cluster: RealCluster,
    { namespace, registry, dir }: Readonly<Record<"namespace" | "registry" | "dir", string>>,
    secrets: Readonly<Record<string, string>> = {},
  ): Promise<Installation> {
    const { admin } = await cluster.namespace(namespace, registry)
    mkdirSync(join(dir, namespace))
    const installation = new Installation(cluster, admin, registry, join(dir, namespace))
    const literals = Object.entries({
      "database-password": "a p@ss/word",
      "registry-login": login,
      ...secrets,
    })
    await installation.kubectl(
      ...["create", "secret", "generic", "immunity"],
      ...literals.map(([key, value]) => `--from-literal=${key}=${value}`),
    )
    return installation
  }

  /** The registry speaks plain HTTP, which the agent accepts only on its own loopback interface. */
  registrySidecar(image: string): object {
    const port = Number(this.#registry.split(":")[1])
    const forward = `const net = require("node:net")
net.createServer((one) => {
  const other = net.connect(${port}, "${this.#cluster.gateway}")
  for (const [a, b] of [[one, other], [other, one]]) a.on("error", () => b.destroy()).pipe(b)
}).listen(${port}, "127.0.0.1")
process.on("SIGTERM", () => process.exit())`
    return {
      name: "registry",
      image,
      imagePullPolicy: "IfNotPresent",
      command: ["node", "-e", forward],
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
    }
  }

  /** Binds a claim to a new folder on one node, and returns the folder. */
  async addVolume(claim: string, owner: number, node: string): Promise<string> {
    const path = join(this.#dir, claim)
    mkdirSync(path)
    chownSync(path, owner, owner)
    const onNode = { key: "kubernetes.io/hostname", operator: "In", values: [node] }
    await this.#bind(claim, path, { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } })
    return path
  }

  /** The values of `controlPlane` that mount a repository of this machine, in place of a Git host. */
  async mountRepository(path: string): Promise<object> {
    await this.#bind("repository", path)
    const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } }
    const body = { metadata: { name: "repository" }, spec }
    await this.api.call({
      method: "POST",
      path: "persistentvolumeclaims",
      body,
      signal: AbortSignal.timeout(slowMinute),
    })
    return {
      volumes: [{ name: "repository", persistentVolumeClaim: { claimName: "repository" } }],
      volumeMounts: [{ name: "repository", mountPath: repositoryInPods }],
    }
  }

  /** The cluster has no provisioner. */
  async #bind(claim: string, path: string, nodeAffinity?: object): Promise<void> {
    const { namespace } = this.api
    await this.#cluster.create("/api/v1/persistentvolumes", {
      metadata: { name: `${namespace}-${claim}` },
      spec: {
        capacity: { storage: "10Gi" },
        accessModes: ["ReadWriteOnce"],
        hostPath: { path },
        claimRef: { namespace, name: claim },
        nodeAffinity,
      },
    })
  }

  /** Installs or upgrades the release, and waits until its pods are ready. */
  async deploy(chart: string, values: object): Promise<void> {
    const file = join(this.#dir, "values.json")
    writeFileSync(file, JSON.stringify({ registry: `${this.#registry}/team/images`, ...values }))
    const flags = [
      "--install",
      "--take-ownership",
      "--force-conflicts",
      "--wait",
      "--timeout=4m",
      "--values",
      file,
    ]
    await this.#run("helm", ["upgrade", "immunity", chart, ...flags])
  }

  /** Stops all pods of the namespace, to free the machine. */
  async remove(): Promise<void> {
    await this.#run("helm", ["uninstall", "immunity"])
    await this.kubectl("delete", "replicasets,pods", "--all", "--wait=false")
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return this.#run("kubectl", args)
  }

  /** Runs `immunity` in a pod. */
  immunity(pod: string, args: string, input = ""): Promise<string> {
    return this.#run("kubectl", ["exec", "--stdin", pod, "--", "immunity", ...args.split(" ")], input)
  }

  /** Waits until exactly `count` pods with these labels are ready and not terminating. */
  pods(selector: string, count: number): Promise<readonly Pod[]> {
    return until(`${count} ready pods of ${selector}`, async () => {
      const query = { labelSelector: selector }
      const list = await this.api.call({
        method: "GET",
        path: "pods",
        query,
        signal: AbortSignal.timeout(slowMinute),
      })
      const ready = (list as { readonly items: readonly PodObject[] }).items.filter(
        ({ metadata, status }) =>
          !metadata.deletionTimestamp &&
          status.conditions?.some((condition) => condition.type === "Ready" && condition.status === "True"),
      )
      return (
        ready.length === count &&
        ready.map(({ metadata, spec, status }) => ({
          name: metadata.name,
          node: spec.nodeName,
          ip: status.podIP,
        }))
      )
    })
  }

  component(name: "control-plane" | "agent" | "router", count: number): Promise<readonly Pod[]> {
    return this.pods(`app.kubernetes.io/component=${name}`, count)
  }

  clusterIp(service: string): Promise<string> {
    return this.kubectl("get", "service", service, "--output=jsonpath={.spec.clusterIP}")
  }

  /** A client of the API at this address. */
  client(host: string, port: number, token: string): ControlPlane {
    writeFileSync(join(this.#dir, "token"), token)
    return new ServiceClient({ dir: this.#dir, host, port })
  }

  /** A client of the API's Service, with the token from its Secret. */
  async plane(): Promise<ControlPlane> {
    const token = await this.kubectl("get", "secret", "immunity-keys", "--output=jsonpath={.data.token}")
    return this.client(await this.clusterIp("immunity"), 7300, Buffer.from(token, "base64").toString())
  }

  /** Starts traffic through the routers' Service. */
  async traffic(): Promise<Users> {
    return new Users(80, 50, undefined, { host: await this.clusterIp("immunity-router") })
  }

  /** The pods with the ends of their logs, for a failed test. */
  async describe(): Promise<string> {
    const logs = [
      "logs",
      "--selector=!immunity.app",
      "--all-containers",
      "--prefix",
      "--tail=15",
      "--ignore-errors",
    ]
    const commands = [["get", "pods", "--output=wide"], logs]
    return (await Promise.all(commands.map((args) => this.kubectl(...args).catch(errorText)))).join("\n")
  }

  async #run(program: string, args: readonly string[], input = ""): Promise<string> {
    const env = { ...process.env, KUBECONFIG: this.#cluster.kubeconfig, HOME: this.#dir }
    const all = ["--namespace", this.api.namespace, ...args]
    const running = promisify(execFile)(join(programs, program), all, { env, timeout: 2 * slowMinute })
    running.child.stdin?.on("error", () => undefined).end(input)
    return (await running).stdout.trim()
  }
}
