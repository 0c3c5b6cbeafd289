import { type ChildProcess, execFile, execFileSync, spawn, spawnSync } from "node:child_process"
import { closeSync, existsSync, openSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { parseAllDocuments } from "yaml"
import type { ClusterApi } from "../../src/ports/cluster-api.ts"
import { openAccess } from "../../src/providers/compute/kubernetes/access.ts"
import { clusterApi } from "../../src/providers/compute/kubernetes/api.ts"
import { until } from "../../src/testing/wait.ts"
import { freeNetwork } from "../../src/tools/containers/free-network.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { onInterruption } from "../../src/tools/demo/on-interruption.ts"
import { fetchedPrograms } from "./fetched.ts"
import { ClusterNode, firstService, pauseImage, serviceRange } from "./kubernetes-node.ts"
import { createProxyNetwork, proxyFlags, removeProxyNetwork } from "./kubernetes-proxy.ts"
import { login } from "./registry.ts"

const run = promisify(execFile)
const token = "token-of-the-tests"
const patience = () => AbortSignal.timeout(60_000)

/** The folder that `scripts/setup.sh kubernetes` fills. */
export const programs = fetchedPrograms("kubernetes", "IMMUNITY_KUBERNETES")

/** Why no cluster can run here; undefined when one can. */
export function clusterObstacle(): string | undefined {
  if (process.getuid?.() !== 0) return "a cluster needs root; this user is not"
  const missing = [
    ...[
      "etcd",
      "kube-apiserver",
      "kube-controller-manager",
      "kube-scheduler",
      "kubelet",
      "kubectl",
      "coredns",
    ],
  ]
    .map((name) => join(programs, name))
    .concat("/usr/bin/containerd", "/usr/lib/cni/bridge", "/usr/sbin/runc")
    .find((file) => !existsSync(file))
  return missing && `there is no ${missing} (scripts/setup.sh kubernetes fetches it)`
}

export type RealCluster = NonNullable<Awaited<ReturnType<typeof realCluster>>>

/** Sends connections to one `host:port` on to another one; run by `node -e`. */
const forwarder = `
const { connect, createServer } = require("node:net")
const [from, to] = process.argv.slice(1).map((at) => ({ host: at.split(":")[0], port: Number(at.split(":")[1]) }))
createServer((one) => {
  const other = connect(to)
  for (const [a, b] of [[one, other], [other, one]]) a.on("error", () => b.destroy()).pipe(b)
}).listen(from)`

/**
 * A real control plane with nodes on this machine, whose pods get addresses of a bridge, names of Services, and
 * the API server's Service; undefined, with a message, where none can run.
 */
export async function realCluster({
  nodes: names = ["localhost"],
  hasClusterIps = false,
}: {
  readonly nodes?: readonly string[]
  /** Runs kube-proxy, so that this machine and the pods can reach Services at their cluster IP addresses. */
  readonly hasClusterIps?: boolean
} = {}) {
  const impossible = clusterObstacle()
  if (impossible !== undefined) {
    process.stderr.write(`SKIPPED, no Kubernetes can run here: ${impossible}\n`)
    return undefined
  }
  const dir = temporaryFolder("immunity-kubernetes")
  const parts = new Map<string, { readonly start: () => ChildProcess; child: ChildProcess }>()
  const [etcd = 0, peers = 0, api = 0, controllers = 0, scheduler = 0] = await freePorts(5)
  const { bridge, subnet, gateway, mac } = freeNetwork()
  const kubeconfig = join(dir, "kubeconfig")
  const ports = await freePorts(names.length)
  const nodes = names.map(
    (name, at) => new ClusterNode(name, { dir, port: ports[at] ?? 0, net: { bridge, subnet, gateway, dir } }),
  )

  const launch = (name: string, file: string, ...args: readonly string[]): void => {
    const start = () => {
      const log = openSync(join(dir, `${name}.log`), "a", 0o600)
      const env = { ...process.env, PATH: `${programs}:/usr/sbin:/usr/bin:/sbin:/bin` }
      const child = spawn(file, args, { cwd: dir, env, stdio: ["ignore", log, log] })
      child.on("error", () => undefined)
      closeSync(log)
      return child
    }
    parts.set(name, { start, child: start() })
  }
  const kill = async (name: string): Promise<void> => {
    const child = parts.get(name)?.child
    if (!child || child.exitCode !== null || child.signalCode !== null) return
    await new Promise((resolve) => {
      child.once("exit", resolve)
      child.kill("SIGKILL")
    })
  }
  const revive = (name: string): void => {
    const part = parts.get(name)
    if (part) part.child = part.start()
  }
  const takeDown = (): void => {
    // Without the kubelet nothing starts containers again.
    for (const { name } of nodes) parts.get(`kubelet-${name}`)?.child.kill("SIGKILL")
    for (const node of nodes) node.killContainers()
    for (const { child } of parts.values()) child.kill("SIGKILL")
    removeFolder(dir)
    for (const name of networksIn(subnet)) spawnSync("ip", ["netns", "delete", name], { stdio: "ignore" })
    if (hasClusterIps) removeProxyNetwork(bridge)
    spawnSync("ip", ["link", "delete", bridge], { stdio: "ignore" })
  }
  const isDown = onInterruption(takeDown)

  const ip = (...args: readonly string[]) => execFileSync("ip", args, { stdio: "ignore" })
  ip("link", "add", bridge, "address", mac, "type", "bridge")
  for (const address of [`${gateway}/24`, `${firstService(subnet)}/32`])
    ip("address", "add", address, "dev", bridge)
  ip("link", "set", bridge, "up")
  execFileSync("openssl", ["genrsa", "-out", join(dir, "accounts.key"), "2048"], { stdio: "ignore" })
  writeFileSync(join(dir, "tokens.csv"), `${token},admin,1,system:masters\n`, { mode: 0o600 })
  writeFileSync(join(dir, "audit.yaml"), JSON.stringify(auditPolicy))
  launch(
    "etcd",
    join(programs, "etcd"),
    ...["--data-dir", join(dir, "etcd"), "--unsafe-no-fsync", "--log-level", "error"],
    ...[
      "--listen-client-urls",
      `http://127.0.0.1:${etcd}`,
      "--advertise-client-urls",
      `http://127.0.0.1:${etcd}`,
    ],
    ...["--listen-peer-urls", `http://127.0.0.1:${peers}`],
  )
  launch(
    "apiserver",
    join(programs, "kube-apiserver"),
    `--etcd-servers=http://127.0.0.1:${etcd}`,
    ...["--bind-address=127.0.0.1", `--secure-port=${api}`, `--cert-dir=${join(dir, "certs")}`],
    ...[
      `--token-auth-file=${join(dir, "tokens.csv")}`,
      "--authorization-mode=RBAC",
      "--allow-privileged=true",
    ],
    `--service-cluster-ip-range=${serviceRange(subnet)}`,
    "--kubelet-preferred-address-types=InternalIP",
    "--service-account-issuer=https://kubernetes.default.svc",
    ...["service-account-key-file", "service-account-signing-key-file"].map(
      (flag) => `--${flag}=${join(dir, "accounts.key")}`,
    ),
    ...[`--audit-policy-file=${join(dir, "audit.yaml")}`, `--audit-log-path=${join(dir, "audit.log")}`],
  )
  launch("api-service", process.execPath, "-e", forwarder, `${firstService(subnet)}:443`, `127.0.0.1:${api}`)
  writeFileSync(kubeconfig, configFor(`https://127.0.0.1:${api}`, token), { mode: 0o600 })
  for (const node of nodes) launch(`containerd-${node.name}`, "containerd", ...node.containerd)
  const cluster = clusterApi(await openAccess({ kubeconfig }))
  await until("the API server to be ready", async () => {
    const ready = { method: "GET", path: "serviceaccounts", signal: AbortSignal.timeout(2_000) } as const
    return cluster.call(ready).then(
      () => true,
      () => undefined,
    )
  })
  writeFileSync(
    join(dir, "Corefile"),
    `.:53 {\n  bind ${gateway}\n  kubernetes cluster.local {\n    kubeconfig ${kubeconfig}\n  }\n}\n`,
  )
  launch("dns", join(programs, "coredns"), "-conf", join(dir, "Corefile"))
  if (hasClusterIps) {
    const own = join(dir, "kubeconfig-proxy")
    writeFileSync(own, configFor(`https://${gateway}:${api}`, token), { mode: 0o600 })
    launch("api-for-proxy", process.execPath, "-e", forwarder, `${gateway}:${api}`, `127.0.0.1:${api}`)
    const inNetwork = createProxyNetwork(bridge, subnet)
    launch("proxy", "ip", ...inNetwork, join(programs, "kube-proxy"), ...proxyFlags(own, names[0] ?? ""))
  }
  const pause = await pauseImage(dir)
  for (const node of nodes)
    await until(
      "the node's image",
      async () => node.ctr("images", "import", pause).includes("pause") || undefined,
    )
  const common = [`--kubeconfig=${kubeconfig}`, "--leader-elect=false", "--bind-address=127.0.0.1"]
  launch(
    "controllers",
    join(programs, "kube-controller-manager"),
    ...[...common, `--secure-port=${controllers}`, `--cert-dir=${join(dir, "certs-controllers")}`],
    ...[
      `--service-account-private-key-file=${join(dir, "accounts.key")}`,
      // The certificate that the API server made for itself, for pods that speak to it.
      `--root-ca-file=${join(dir, "certs", "apiserver.crt")}`,
      "--use-service-account-credentials",
    ],
    // Simulated nodes have no heartbeat.
    ...["--node-monitor-period=1s", `--node-monitor-grace-period=${names.length > 0 ? "10s" : "24h"}`],
  )
  launch(
    "scheduler",
    join(programs, "kube-scheduler"),
    ...[...common, `--secure-port=${scheduler}`, `--cert-dir=${join(dir, "certs-scheduler")}`],
  )
  for (const node of nodes)
    launch(`kubelet-${node.name}`, join(programs, "kubelet"), ...node.kubelet(kubeconfig, gateway))
  await until("the default service account", async () => {
    const account = { method: "GET", path: "serviceaccounts/default", signal: patience() } as const
    return cluster.call(account).then(
      () => true,
      () => undefined,
    )
  })
  const nodeOf = async (namespace: ClusterApi, pod: string): Promise<ClusterNode> => {
    const found = await namespace.call({ method: "GET", path: `pods/${pod}`, signal: patience() })
    const { nodeName } = (found as { readonly spec: { readonly nodeName?: string } }).spec
    const node = nodes.find(({ name }) => name === nodeName)
    if (!node) throw new Error(`the pod ${pod} is on no node yet`)
    return node
  }
  return {
    dir,
    kubeconfig,
    api: cluster,
    /**
     * A new namespace whose pods may fetch images from the registry: with the rights of an agent (`api`,
     * `kubeconfig`), and with all.
     */
    namespace: (name: string, registry: string) => openNamespace({ dir, kubeconfig, name, registry }),
    /** The port of the API server on this machine, and the address that pods have for this machine. */
    apiPort: api,
    gateway,
    /** The requests that the API server has served, one JSON object a line. */
    auditLog: join(dir, "audit.log"),
    /** Creates an object outside of namespaces, at a path such as `/api/v1/persistentvolumes`. */
    create: (path: string, object: object) => createAt(`https://127.0.0.1:${api}${path}`, object),
    /** Creates the objects of a manifest in a namespace. */
    createAll: (manifest: string, namespace: string) =>
      createAll((path, object) => createAt(`https://127.0.0.1:${api}${path}`, object), manifest, namespace),
    /** Gives the nodes the images of an archive. */
    load: (archive: string): string => nodes.map((node) => node.ctr("images", "import", archive)).join(""),
    /** Ends a part at once, such as `apiserver`, or starts it again. */
    kill,
    revive,
    /** Starts a lost node again. Its kubelet would exit if containerd did not respond yet. */
    reviveNode: async (name: string): Promise<void> => {
      revive(`containerd-${name}`)
      const node = nodes.find((one) => one.name === name)
      await until("containerd to respond", async () => node?.ctr("version").includes("Server"))
      revive(`kubelet-${name}`)
    },
    /** Ends a node as a power failure does: nothing responds at the addresses of its pods in the namespace. */
    loseNode: async (name: string, namespace: ClusterApi): Promise<void> => {
      const { items } = (await namespace.call({ method: "GET", path: "pods", signal: patience() })) as Pods
      const lost = items.flatMap(({ spec, status }) => (spec.nodeName === name ? (status.podIP ?? []) : []))
      for (const network of networksIn(subnet, lost))
        spawnSync("ip", ["-netns", network, "link", "set", "eth0", "down"], { stdio: "ignore" })
      await kill(`kubelet-${name}`)
      nodes.find((node) => node.name === name)?.killContainers()
      await kill(`containerd-${name}`)
    },
    /** The name of the node that a pod runs on. */
    nodeOf: async (namespace: ClusterApi, pod: string): Promise<string> =>
      (await nodeOf(namespace, pod)).name,
    /** Removes all older versions from etcd, so that watches which begin at one are refused. */
    compact: async (): Promise<void> => {
      const etcdctl = (...args: readonly string[]) =>
        run(join(programs, "etcdctl"), [`--endpoints=http://127.0.0.1:${etcd}`, ...args], {
          env: { ...process.env, ETCDCTL_API: "3" },
        })
      const { stdout } = await etcdctl("endpoint", "status", "--write-out=json")
      const [status] = JSON.parse(stdout) as readonly { Status: { header: { revision: number } } }[]
      await etcdctl("compact", String(status?.Status.header.revision))
    },
    /** Kills the first process of a pod's container, as the kernel would. */
    killPod: async (namespace: ClusterApi, pod: string): Promise<void> => {
      const node = await nodeOf(namespace, pod)
      node.ctr("tasks", "kill", "--signal", "SIGKILL", await containerIn(namespace, pod))
    },
    /** Runs a command in a container, as `kubectl exec` does; returns its output. */
    execute: async (namespace: ClusterApi, pod: string, container: string, ...command: string[]) => {
      const id = await containerIn(namespace, pod, container)
      const node = await nodeOf(namespace, pod)
      return node.ctr("tasks", "exec", "--exec-id", `test-${process.hrtime.bigint()}`, id, ...command)
    },
    close: () => {
      takeDown()
      isDown()
    },
  }
}

/** Each request of a service account, once it is served, without bodies. */
const auditPolicy = {
  apiVersion: "audit.k8s.io/v1",
  kind: "Policy",
  omitStages: ["RequestReceived"],
  rules: [{ level: "Metadata", userGroups: ["system:serviceaccounts"] }, { level: "None" }],
}

/** The id of a pod's container: the named one, or the only one. */
async function containerIn(namespace: ClusterApi, pod: string, name?: string): Promise<string> {
  const found = await namespace.call({ method: "GET", path: `pods/${pod}`, signal: patience() })
  const { containerStatuses = [] } = (found as { readonly status: Statuses }).status
  const id = containerStatuses.find((status) => name === undefined || status.name === name)?.containerID
  if (id === undefined) throw new Error(`the pod ${pod} has no container ${name ?? ""}`)
  return id.replace("containerd://", "")
}

type Statuses = {
  readonly containerStatuses?: readonly { readonly name: string; readonly containerID?: string }[]
}

async function openNamespace({
  dir,
  kubeconfig,
  name,
  registry,
}: {
  readonly dir: string
  readonly kubeconfig: string
  readonly name: string
  readonly registry: string
}) {
  const { server } = await openAccess({ kubeconfig })
  const create = (path: string, body: unknown) => createAt(`${server}${path}`, body)
  const text = readFileSync("deploy/kubernetes/namespace.yaml", "utf8").replaceAll("shop", name)
  await createAll(create, text, name)
  const admin = clusterApi(await openAccess({ kubeconfig, namespace: name }))
  const auths = { [registry]: { auth: Buffer.from(login).toString("base64") } }
  await create(`/api/v1/namespaces/${name}/secrets`, {
    metadata: { name: "registry" },
    type: "kubernetes.io/dockerconfigjson",
    stringData: { ".dockerconfigjson": JSON.stringify({ auths }) },
  })
  await until("the account of the namespace", async () => {
    const body = { imagePullSecrets: [{ name: "registry" }] }
    await admin.call({ method: "PATCH", path: "serviceaccounts/default", body, signal: patience() })
    return true
  })
  const account = `/api/v1/namespaces/${name}/serviceaccounts/immunity/token`
  const granted = (await create(account, {})) as { readonly status: { readonly token: string } }
  const own = join(dir, `kubeconfig-${name}`)
  writeFileSync(own, configFor(server, granted.status.token, name), { mode: 0o600 })
  return { admin, kubeconfig: own, api: clusterApi(await openAccess({ kubeconfig: own })) }
}

/** Creates the objects of a manifest, at the paths of their kinds. */
async function createAll(
  create: (path: string, object: object) => Promise<unknown>,
  manifest: string,
  namespace: string,
): Promise<void> {
  for (const document of parseAllDocuments(manifest)) {
    const object = document.toJS() as { readonly apiVersion: string; readonly kind: string }
    const group = object.apiVersion === "v1" ? "/api/v1" : `/apis/${object.apiVersion}`
    const kind = `${object.kind.toLowerCase()}s`
    await create(
      /^(namespace|clusterrole)/.test(kind) ? `${group}/${kind}` : `${group}/namespaces/${namespace}/${kind}`,
      object,
    )
  }
}

/** Creates an object with all rights, also outside of namespaces. */
async function createAt(url: string, body: unknown): Promise<unknown> {
  const headers = ["--header", `authorization: Bearer ${token}`, "--header", "content-type: application/json"]
  const args = ["--silent", "--show-error", "--fail-with-body", "--insecure", ...headers]
  const { stdout } = await run("curl", [...args, "--data", JSON.stringify(body), url])
  return JSON.parse(stdout)
}

const configFor = (server: string, secret: string, namespace = "default"): string =>
  JSON.stringify({
    apiVersion: "v1",
    kind: "Config",
    "current-context": "tests",
    clusters: [{ name: "tests", cluster: { server, "insecure-skip-tls-verify": true } }],
    users: [{ name: "tests", user: { token: secret } }],
    contexts: [{ name: "tests", context: { cluster: "tests", user: "tests", namespace } }],
  })

type Pods = {
  readonly items: readonly {
    readonly spec: { readonly nodeName?: string }
    readonly status: { readonly podIP?: string }
  }[]
}

/** The network namespaces of pods with an address of this subnet, or with one of these alone. */
function networksIn(subnet: string, addresses?: readonly string[]): readonly string[] {
  const prefix = subnet.slice(0, subnet.lastIndexOf(".") + 1)
  const wanted = addresses?.map((address) => ` ${address}/`) ?? [` ${prefix}`]
  const ip = (...args: readonly string[]) => spawnSync("ip", args, { encoding: "utf8" }).stdout ?? ""
  const names = ip("netns", "list").match(/^cni-\S+/gm) ?? []
  return names.filter((name) => {
    const held = ip("-netns", name, "-brief", "address")
    return wanted.some((one) => held.includes(one))
  })
}
