import { execFileSync } from "node:child_process"
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { it } from "vitest"
import { buildBaseImage } from "../../src/tools/containers/base-image.ts"
import { type OwnEngine, startEngine } from "../../src/tools/containers/own-engine.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { PageShell } from "../guide/page-shell.ts"
import { stepsOf } from "../guide/read-page.ts"
import { programs, type RealCluster, realCluster } from "../support/kubernetes.ts"
import { login, realRegistry } from "../support/registry.ts"
import { Shop } from "../support/shop.ts"

const page = "docs/platforms/kubernetes.md"
const [username = "", password = ""] = login.split(":")

type Place = {
  readonly dir: string
  readonly cluster: RealCluster
  readonly engine: OwnEngine
  readonly registry: string
}

/** Names of the page, and their stand-ins on this machine. */
const here = ({ dir, engine, registry }: Place): Readonly<Record<string, string>> => ({
  "https://git.example.com/team": join(dir, "forge"),
  "registry.example.com": registry,
  "/etc/immunity/registry": join(dir, "login"),
  "/run/podman/podman.sock": engine.socket,
})

/** Objects of a reader's cluster before a step: a Deployment, and the remains of a lost agent. */
function preparations({ dir, cluster }: Place): Readonly<Record<string, () => Promise<void>>> {
  const apply = (object: object) =>
    void execFileSync(join(programs, "kubectl"), ["--namespace", "shop", "apply", "--filename", "-"], {
      env: { ...process.env, KUBECONFIG: cluster.kubeconfig },
      input: JSON.stringify(object),
      stdio: ["pipe", "ignore", "inherit"],
    })
  return {
    "immunity import": async () => {
      const chart = join(dir, "shop")
      mkdirSync(join(chart, "templates"), { recursive: true })
      writeFileSync(join(chart, "Chart.yaml"), "apiVersion: v2\nname: shop\nversion: 1.0.0\n")
      writeFileSync(join(chart, "templates", "web.yaml"), JSON.stringify(deployment))
      apply(deployment)
    },
    "kubectl --namespace shop get pods --selector immunity.agent": async () => apply(leftPod),
  }
}

const deployment = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "web" },
  spec: {
    replicas: 0,
    selector: { matchLabels: { app: "web" } },
    template: {
      metadata: { labels: { app: "web" } },
      spec: {
        securityContext: { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } },
        containers: [
          {
            name: "web",
            image: "registry.example.com/web:1",
            command: ["./web"],
            ports: [{ containerPort: 8080 }],
            readinessProbe: { httpGet: { port: 8080 } },
            securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
          },
        ],
      },
    },
  },
}

/** No node has capacity for it, and its finalizer waits for an agent. */
const leftPod = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name: "left", labels: { "immunity.agent": "gone" }, finalizers: ["immunity/exit-not-read"] },
  spec: {
    securityContext: { runAsNonRoot: true, runAsUser: 1, seccompProfile: { type: "RuntimeDefault" } },
    containers: [
      {
        name: "app",
        image: "localhost/pause:1",
        resources: { requests: { cpu: "1000" } },
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
      },
    ],
  },
}

/** A folder with the reader's programs, kubeconfig, login and repository. */
async function reader(place: Place): Promise<NodeJS.ProcessEnv> {
  const { dir, cluster, engine } = place
  const [file, ...before] = engine.command
  const base = await buildBaseImage(engine.socket)
  execFileSync(file, [...before, "tag", base, "localhost/immunity-base"], { env: engine.env })
  const [listen] = await freePorts(1)
  mkdirSync(join(dir, "forge"))
  new Shop(join(dir, "forge", "shop"), `listen: ${listen}`).commit("first")
  mkdirSync(join(dir, "bin"))
  mkdirSync(join(dir, ".kube"))
  symlinkSync(resolve("deploy"), join(dir, "deploy"))
  symlinkSync(cluster.kubeconfig, join(dir, ".kube", "config"))
  writeFileSync(join(dir, "login"), login, { mode: 0o600 })
  const script = (name: string, ...command: readonly string[]) =>
    writeFileSync(join(dir, "bin", name), `#!/bin/sh\nexec ${command.join(" ")} "$@"\n`, { mode: 0o755 })
  script("immunity", resolve("bin/immunity"))
  script("podman", "env", `'PATH=${process.env.PATH}'`, ...engine.command)
  for (const name of ["kubectl", "helm"]) script(name, join(programs, name))
  return {
    ...engine.env,
    HOME: dir,
    XDG_STATE_HOME: join(dir, "state"),
    PATH: `${join(dir, "bin")}:${process.env.PATH}`,
    REGISTRY_USER: username,
    REGISTRY_PASSWORD: password,
    REGISTRY_AUTH_FILE: join(dir, "auth.json"),
  }
}

async function follow(place: Place): Promise<void> {
  const prepared = preparations(place)
  const shell = new PageShell({
    dir: place.dir,
    env: await reader(place),
    here: here(place),
    before: async (commands) => {
      const start = Object.keys(prepared).find((words) => commands.startsWith(words))
      if (start !== undefined) await prepared[start]?.()
    },
  })
  try {
    await shell.follow(stepsOf(readFileSync(page, "utf8")))
  } finally {
    shell.end()
  }
}

it(`the commands of ${page} print what the page shows`, async ({ skip }) => {
  const dir = temporaryFolder("immunity-guide")
  const cluster = await realCluster()
  const registry = cluster && (await realRegistry(dir))
  const engine = registry && (await startEngine(join(dir, "engine")))
  try {
    if (!cluster || !registry || !engine) return skip("no cluster or registry can run here")
    if ("impossible" in engine) return skip(engine.impossible)
    await follow({ dir, cluster, engine, registry: registry.host })
  } finally {
    if (engine && "close" in engine) engine.close()
    await registry?.stop()
    cluster?.close()
    removeFolder(dir)
  }
})
