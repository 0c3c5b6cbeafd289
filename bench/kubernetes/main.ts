/**
 * Counts the requests of an agent to the API server of a real control plane, with applications on simulated nodes,
 * while nothing moves and during rollouts: node bench/kubernetes/main.ts [--apps 500] [--rollouts 50] [--json]
 */

import { execFileSync } from "node:child_process"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { parseArgs } from "node:util"
import type { AppView } from "../../src/api/contract/views.ts"
import { sleep, slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { endAll, onCluster } from "../../test/kubernetes/place.ts"
import { ControlPlane } from "../../test/support/control-plane.ts"
import type { RealCluster } from "../../test/support/kubernetes.ts"
import { login, realRegistry } from "../../test/support/registry.ts"
import { reportSkipped } from "../../test/support/skip.ts"
import { SimulatedNodes } from "./simulated-nodes.ts"

const { values } = parseArgs({
  options: {
    apps: { type: "string", default: "500" },
    rollouts: { type: "string", default: "50" },
    /** Seconds of measurement while nothing moves. */
    rest: { type: "string", default: "60" },
    json: { type: "boolean", default: false },
  },
})
const [apps, rollouts, rest] = [Number(values.apps), Number(values.rollouts), Number(values.rest)]
const log = (text: string) => process.stderr.write(`${text}\n`)
const nameOf = (number: number): string => `app-${number}`
const all = Array.from({ length: apps }, (_, number) => nameOf(number))

/** Requests by verb and resource, once each; watches and logs count when they are opened. */
class Requests {
  readonly #file: string
  readonly #account: string
  #from = 0

  constructor(cluster: RealCluster, namespace: string) {
    this.#file = cluster.auditLog
    this.#account = `system:serviceaccount:${namespace}:immunity`
  }

  /** Counts the requests since the last call. */
  take(): Readonly<Record<string, number>> {
    const lines = readFileSync(this.#file, "utf8").split("\n")
    const counts: Record<string, number> = {}
    const ids = new Set<string>()
    for (const line of lines.slice(this.#from)) {
      if (!line.includes(this.#account)) continue
      const { auditID, verb, objectRef } = JSON.parse(line)
      if (ids.has(auditID)) continue
      ids.add(auditID)
      const { resource, subresource } = objectRef ?? {}
      const kind = `${verb} ${resource}${subresource ? `/${subresource}` : ""}`
      counts[kind] = (counts[kind] ?? 0) + 1
    }
    this.#from = lines.length - 1
    return counts
  }
}

const perMinute = (counts: Readonly<Record<string, number>>, seconds: number) => {
  const total = Object.values(counts).reduce((sum, count) => sum + count, 0)
  return { perMinute: Math.round((total * 60) / seconds), seconds: Math.round(seconds), counts }
}

/** One repository with a folder for each application, whose images CI builds. */
class Monorepo {
  readonly path: string

  constructor(path: string) {
    this.path = path
    mkdirSync(path)
    this.#git("init", "--quiet", "--initial-branch=main")
  }

  commit(names: readonly string[], subject: string): string {
    for (const app of names) {
      mkdirSync(join(this.path, app), { recursive: true })
      writeFileSync(join(this.path, app, "immunity.yaml"), pipeline(app, subject))
    }
    this.#git("add", "--all")
    this.#git("-c", "user.name=Ana", "-c", "user.email=ana@example.com", "commit", "-qm", subject)
    return this.#git("rev-parse", "HEAD").trim()
  }

  #git(...args: readonly string[]): string {
    return execFileSync("git", ["-C", this.path, ...args], { encoding: "utf8" })
  }
}

const pipeline = (app: string, subject: string): string => `version: 1 # ${subject}
app: ${app}
start: work
build: { by: ci }
run: { health: none }
regions: [{ name: production, size: 1, compare: none, bake: 0s }]
`

async function measure(cluster: RealCluster, dir: string) {
  const registry = await realRegistry(dir)
  if (!registry) throw new Error("there is no registry")
  const [port = 0] = await freePorts(1)
  const own = await cluster.namespace("shop", registry.host)
  const nodes = await SimulatedNodes.open(cluster, own.admin, Math.ceil((2 * apps) / 200))
  const loginFile = join(dir, "login")
  writeFileSync(loginFile, login, { mode: 0o600 })
  const images = ["--registry", `${registry.host}/team/images`, "--registry-login", loginFile]
  const args = ["--compute", "kubernetes", "--kubeconfig", own.kubeconfig, "--engine", "none", ...images]
  const plane = new ControlPlane({ dir: join(dir, "server"), port, args })
  const requests = new Requests(cluster, "shop")
  const repository = new Monorepo(join(dir, "repository"))

  /** Releases a commit of these applications; resolves when all of them run it. */
  const release = async (names: readonly string[], subject: string): Promise<void> => {
    const deadline = performance.now() + 10 * slowMinute
    const commit = repository.commit(names, subject)
    const labels = { "org.opencontainers.image.revision": commit }
    const { manifest } = await registry.put("team/work", { Labels: labels })
    const image = `${registry.host}/team/work@${manifest}`
    const named = async (app: string): Promise<void> => {
      if (subject === "first") {
        const body = { url: repository.path, folder: app, app }
        await until(`${app} to be added`, () => plane.call("POST", "/v1/apps", body), 10 * slowMinute)
      }
      const sendCommand = () => plane.call("POST", `/v1/apps/${app}/images`, { commit, image })
      await until(`the commit of ${app}`, sendCommand, 10 * slowMinute)
    }
    const open = [...names]
    while (open.length > 0) await Promise.all(open.splice(0, 10).map(named))
    const left = async () => {
      const known = await plane.call<readonly AppView[]>("GET", `/v1/apps?limit=${apps}`)
      return known.filter(
        ({ app, sentence }) =>
          names.includes(app) && !sentence.includes(`${commit.slice(0, 7)} is live in production`),
      )
    }
    while ((await left()).length > 0) {
      if (performance.now() > deadline)
        throw new Error(`${(await left()).length} applications do not run it: ${(await left())[0]?.sentence}`)
      await sleep(1_000)
    }
  }

  try {
    plane.start()
    const began = performance.now()
    await release(all, "first")
    const filled = perMinute(requests.take(), (performance.now() - began) / 1_000)
    log(`${apps} applications run after ${filled.seconds} s: ${JSON.stringify(filled.counts)}`)
    await sleep(20_000)
    requests.take()
    await sleep(rest * 1_000)
    const idle = perMinute(requests.take(), rest)
    log(`at rest: ${JSON.stringify(idle)}`)
    const from = performance.now()
    await release(all.slice(0, rollouts), "second")
    const moving = perMinute(requests.take(), (performance.now() - from) / 1_000)
    log(`during ${rollouts} rollouts: ${JSON.stringify(moving)}`)
    return { apps, rollouts, filled, idle, moving }
  } finally {
    await endAll(plane)
    nodes.close()
    await registry.stop()
  }
}

await onCluster(
  reportSkipped,
  async (cluster, dir) => {
    const measured = await measure(cluster, dir)
    if (values.json) process.stdout.write(`${JSON.stringify(measured)}\n`)
  },
  { nodes: [] },
)
process.exit()
