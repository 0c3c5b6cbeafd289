import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { connect, createServer, type Socket } from "node:net"
import { join } from "node:path"
import { it } from "vitest"
import type { InstanceView } from "../../src/api/contract/views.ts"
import { agentFolderMode } from "../../src/installation/folders.ts"
import type { ClusterApi } from "../../src/ports/cluster-api.ts"
import { sleep, slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { Users } from "../hosts/users.ts"
import { ControlPlane, phaseOf } from "../support/control-plane.ts"
import type { RealCluster } from "../support/kubernetes.ts"
import { PostgresServer, postgresBin } from "../support/postgres.ts"
import { Shop } from "../support/shop.ts"
import { progress } from "../support/steps.ts"
import { endAll, leftIn, onCluster, openPlace, type Place } from "./place.ts"

const perSecond = 100
const nodes = ["node-a", "node-b"] as const

/** A way to the API server that can be cut, with every watch in it. */
async function cuttable(apiPort: number) {
  const [port = 0] = await freePorts(1)
  const open = new Set<Socket>()
  const server = createServer((one) => {
    const other = connect({ host: "127.0.0.1", port: apiPort })
    open.add(one)
    one.on("close", () => open.delete(one))
    for (const [a, b] of [[one, other] as const, [other, one] as const]) {
      a.on("error", () => b.destroy()).on("close", () => b.destroy())
      a.pipe(b)
    }
  }).listen(port, "127.0.0.1")
  return {
    port,
    cut: () => {
      for (const socket of open) socket.destroy()
    },
    close: () => server.close(),
  }
}

type World = {
  readonly cluster: RealCluster
  readonly place: Place
  readonly admin: ClusterApi
  readonly planes: readonly [ControlPlane, ControlPlane]
  readonly cut: () => void
}
type Fault = { readonly name: string; readonly strike: (world: World) => Promise<void> }

const faults: readonly Fault[] = [
  {
    name: "the API server is away for a minute",
    strike: async ({ cluster }) => {
      await cluster.kill("apiserver")
      await sleep(60_000)
      cluster.revive("apiserver")
    },
  },
  {
    name: "watches are cut every second, and etcd is compacted: they get 410 Gone",
    strike: async ({ cluster, cut }) => {
      for (let second = 0; second < 10; second++) {
        cut()
        await sleep(1_000)
      }
      await cluster.kill("apiserver")
      await cluster.compact()
      cluster.revive("apiserver")
    },
  },
  {
    name: "the control plane that holds the application dies, and the other one goes on",
    strike: async ({ planes: [first] }) => {
      await first.end()
    },
  },
  {
    name: "a node is lost, with the only instance of the new release and one of the old",
    strike: async ({ cluster, admin, planes: [, second] }) => {
      const all = await second.call<readonly InstanceView[]>("GET", "/v1/apps/shop/servers")
      const [newest] = all.toSorted((a, b) => b.since - a.since)
      await cluster.loseNode(await cluster.nodeOf(admin, newest?.id ?? ""), admin)
    },
  },
]

async function campaign(cluster: RealCluster, dir: string): Promise<void> {
  const place = await openPlace(cluster, dir)
  const way = await cuttable(cluster.apiPort)
  const postgres = new PostgresServer(postgresBin ?? "")
  await postgres.start()
  const db = { IMMUNITY_DB: postgres.create("shop") }
  const own = join(dir, "kubeconfig")
  writeFileSync(
    own,
    readFileSync(place.own.kubeconfig, "utf8").replace(`:${cluster.apiPort}`, `:${way.port}`),
    { mode: 0o600 },
  )
  const [port = 0, secondPort = 0, strangersPort = 0, listen = 0, strangersListen = 0] = await freePorts(5)
  const shared = join(dir, "server")
  mkdirSync(shared, { mode: agentFolderMode() })
  const tokenFile = join(shared, "token")
  writeFileSync(tokenFile, "a-token-that-both-control-planes-share\n", { mode: 0o600 })
  const flags = place.flags(own)
  const first = new ControlPlane({ dir: shared, port, args: flags, env: db })
  const second = new ControlPlane({
    dir: join(dir, "second"),
    port: secondPort,
    env: db,
    tokenFile,
    args: ["--agent-dir", shared, "--token-file", tokenFile, ...flags],
  })
  const stranger = new ControlPlane({
    dir: join(dir, "stranger"),
    port: strangersPort,
    args: place.flags(place.own.kubeconfig),
  })
  const world: World = { cluster, place, admin: place.own.admin, planes: [first, second], cut: way.cut }
  try {
    await story(world, { dir, listen, strangersListen, stranger })
  } finally {
    await endAll(stranger)
    await second.end("SIGTERM")
    await endAll(first)
    way.close()
    await postgres.kill()
    await place.close()
  }
}

type Plot = {
  readonly dir: string
  readonly listen: number
  readonly strangersListen: number
  readonly stranger: ControlPlane
}

async function story(world: World, { dir, listen, strangersListen, stranger }: Plot): Promise<void> {
  const [first, second] = world.planes
  first.start()
  await until(
    "the first control plane",
    () => first.call("GET", "/v1/apps"),
    slowMinute,
    async () => first.lastWords,
  )
  second.start()
  await until("the second control plane", () => second.call("GET", "/v1/apps"))
  const shop = new Shop(join(dir, "repository"), `listen: ${listen}`)
  // Long enough for a fault to strike in the middle.
  const file = join(shop.path, "immunity.yaml")
  writeFileSync(file, readFileSync(file, "utf8").replace("for: 6s", "for: 15s"))
  const reached = (commit: string, ...phases: readonly string[]) =>
    until(
      `${commit.slice(0, 7)} to be ${phases.join(" or ")}`,
      async () => phases.includes(await phaseOf(second, commit, "production", "shop")) || undefined,
      2 * slowMinute,
      async () => JSON.stringify(await second.app("shop").catch(String)).slice(0, 3_000),
    )
  const begun = shop.commit("first")
  await second.call("POST", "/v1/apps", { url: shop.path, app: "shop" })
  await reached(begun, "succeeded")

  stranger.start()
  await until("another agent in the same namespace", () => stranger.call("GET", "/v1/apps"))
  const other = new Shop(join(dir, "strangers"), `listen: ${strangersListen}`)
  other.commit("first")
  await stranger.call("POST", "/v1/apps", { url: other.path, app: "shop" })

  const users = new Users(listen, perSecond)
  try {
    for (const { name, strike } of faults) {
      const [began, before] = [performance.now(), users.seen.length]
      const commit = shop.commit(name)
      await reached(commit, "shifting")
      // Without any data yet, failing instances count as evidence against the release.
      await sleep(6_000)
      await strike(world)
      await reached(commit, "succeeded")
      const seen = users.seen.slice(before)
      const failed = seen.filter(({ failure }) => failure !== undefined)
      const slowest = Math.round(Math.max(...seen.map(({ ms }) => ms)))
      const seconds = Math.round((performance.now() - began) / 1_000)
      progress(
        `${failed.length === 0 ? "ok  " : "FAIL"} ${seconds} s: ${name}: ${failed.length} of ${seen.length} requests failed, the slowest took ${slowest} ms`,
      )
      if (failed.length > 0) throw new Error(`${failed[0]?.failure}`)
    }
    await reached(shop.commit("bad", 500), "rolled-back")
    progress("ok   a bad commit is still rolled back")
  } finally {
    await users.stop()
  }
  const refused = JSON.stringify(await stranger.app("shop"))
  if (!refused.includes("belongs to another agent")) throw new Error(`the other agent says: ${refused}`)
  progress("ok   the other agent was refused all the time, and told why")
  await nothingLeft(world, second)
}

/** Removes the application, and waits until the namespace has neither its pods nor their Secrets. */
async function nothingLeft({ admin }: World, plane: ControlPlane): Promise<void> {
  await plane.call("DELETE", "/v1/apps/shop", { reason: "the end of the campaign" })
  await until(
    "an empty namespace",
    async () => (await leftIn(admin)).length === 0 || undefined,
    slowMinute,
    async () => (await leftIn(admin)).join(", "),
  )
  const views = () => plane.call<readonly InstanceView[]>("GET", "/v1/apps/shop/servers").catch(() => [])
  await until(
    "the control plane to show no instances",
    async () => (await views()).length === 0,
    slowMinute,
    async () => JSON.stringify(await views()),
  )
  progress("ok   nothing was left in the namespace")
}

it.skipIf(postgresBin === undefined)(
  "each good commit arrives and no request fails while parts of the cluster fail during its rollout",
  ({ skip }) => onCluster(skip, campaign, { nodes }),
)
