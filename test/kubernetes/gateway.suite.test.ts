import { spawn } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { get } from "node:http"
import { join } from "node:path"
import { it } from "vitest"
import type { InstanceView } from "../../src/api/contract/views.ts"
import type { ClusterApi } from "../../src/ports/cluster-api.ts"
import { sleep, slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { processesOf } from "../../src/tools/demo/leftovers.ts"
import { Users } from "../hosts/users.ts"
import { ControlPlane, phaseOf } from "../support/control-plane.ts"
import { type RealGateway, realGateway } from "../support/gateway.ts"
import { Shop } from "../support/shop.ts"
import { progress } from "../support/steps.ts"
import { endAll, evict, leftIn, onCluster, openPlace } from "./place.ts"

const host = "shop.example.com"
const routes = "apis/gateway.networking.k8s.io/v1 httproutes"
/** A field that each pod gets besides Immunity's own. */
const podFields = { hostAliases: [{ ip: "192.0.2.1", hostnames: ["db"] }] }
const soon = () => AbortSignal.timeout(slowMinute)

function failuresOf(users: Users, from = 0): readonly string[] {
  return users.seen.slice(from).flatMap(({ failure }) => failure ?? [])
}

/** The pod that responds to one request. */
const instanceBehind = ({ port }: RealGateway): Promise<string | undefined> =>
  new Promise((resolve, reject) =>
    get({ host: "127.0.0.1", port, headers: { host } }, (response) =>
      resolve(response.resume().headers["x-instance"]?.toString()),
    ).on("error", reject),
  )

/** Starts a Prometheus that scrapes the gateway every second. */
async function prometheusFor(gateway: RealGateway, dir: string) {
  const [port = 0] = await freePorts(1)
  const scraped = { job_name: "traefik", static_configs: [{ targets: [new URL(gateway.metrics).host] }] }
  const file = join(dir, "prometheus.yaml")
  writeFileSync(file, JSON.stringify({ global: { scrape_interval: "1s" }, scrape_configs: [scraped] }))
  const flags = [
    `--config.file=${file}`,
    `--storage.tsdb.path=${join(dir, "tsdb")}`,
    `--web.listen-address=127.0.0.1:${port}`,
  ]
  const child = spawn("prometheus", flags, { stdio: "ignore" })
  return { url: `http://127.0.0.1:${port}`, stop: () => child.kill("SIGKILL") }
}

/** A good and a bad commit, while everything of Immunity is killed and its HTTPRoute is removed. */
async function story(
  plane: ControlPlane,
  dir: string,
  gateway: RealGateway,
  pods: ClusterApi,
  usesPreset: boolean,
) {
  const shop = new Shop(join(dir, "repository"), `host: ${host}`, process.getuid?.())
  const file = join(shop.path, "immunity.yaml")
  const text = readFileSync(file, "utf8").replace("drain: 1s", `drain: 1s, pod: ${JSON.stringify(podFields)}`)
  writeFileSync(
    file,
    `${text}router: gateway\n${usesPreset ? "gateway: { preset: traefik, delay: 2s }\n" : ""}`,
  )
  const ended = (commit: string, phase: string) =>
    until(
      `${commit.slice(0, 7)} to be ${phase}`,
      async () => ((await phaseOf(plane, commit, "production", "shop")) === phase ? true : undefined),
      3 * slowMinute,
      async () => JSON.stringify(await plane.app("shop").catch(String)).slice(0, 3_000),
    )
  await until("the control plane", () => plane.call("GET", "/v1/apps"))
  const first = shop.commit("first")
  await plane.call("POST", "/v1/apps", { url: shop.path, app: "shop" })
  await ended(first, "succeeded")
  const users = new Users(gateway.port, 50, host)
  try {
    await ended(shop.commit("good"), "succeeded")
    progress(`evicted: ${await evict(plane, pods)}`)
    progress(`a good commit: ${failuresOf(users).length} of ${users.seen.length} requests failed`)
    const all = await plane.call<readonly InstanceView[]>("GET", "/v1/apps/shop/servers")
    const serving = all.filter(({ state, weight }) => state === "ready" && weight > 0).map(({ id }) => id)
    await plane.end("SIGKILL")
    for (const { pid } of processesOf(plane.options.dir)) process.kill(pid, "SIGKILL")
    const alone = users.seen.length
    const before = await leftIn(pods, ["pods"])
    const pod = serving[0]
    const seen = await pods.call({ method: "DELETE", path: `pods/${pod}`, signal: soon() })
    if (!JSON.stringify(seen).includes("192.0.2.1")) throw new Error(`${pod} lacks the fields of run.pod`)
    await until("its replacement to receive traffic", async () => {
      const instance = await instanceBehind(gateway)
      return instance !== undefined && !before.includes(instance)
    })
    await sleep(5_000)
    progress(
      `without Immunity, a deleted pod was replaced and received traffic: ${failuresOf(users, alone).length} of ${users.seen.length - alone} requests failed`,
    )
    plane.start()
    const good = users.seen.length
    if (failuresOf(users).length > 0)
      throw new Error(`${failuresOf(users).length} of ${good} requests failed: ${failuresOf(users)[0]}`)
    const bad = shop.commit("bad", 500)
    await ended(bad, "rolled-back")
    const rollout = (await plane.app("shop")).rollouts.find((one) => bad.startsWith(one.commit))
    progress(`a bad commit: ${failuresOf(users).length} of ${users.seen.length - good} requests failed`)
    await pods.call({ method: "DELETE", path: `${routes}/shop-production`, signal: soon() })
    await until("the removed HTTPRoute", () =>
      pods.call({ method: "GET", path: `${routes}/shop-production`, signal: soon() }).catch(() => undefined),
    )
    return { requests: good, failed: 0, bad: rollout?.sentence }
  } finally {
    await users.stop()
  }
}

it.for([
  ["the gateway", false],
  ["Prometheus", true],
] as const)("releases behind a Gateway are analyzed with metrics from %s", ([, usesPreset], { skip }) =>
  onCluster(skip, async (cluster, dir) => {
    const gateway = await realGateway(cluster)
    if (!gateway) return skip("Traefik is not installed")
    const place = await openPlace(cluster, dir)
    await cluster.createAll(readFileSync("deploy/kubernetes/gateway.yaml", "utf8"), "shop")
    const [port = 0] = await freePorts(1)
    const prometheus = usesPreset ? await prometheusFor(gateway, dir) : undefined
    const flags = [
      ...place.flags(place.own.kubeconfig),
      "--gateway",
      gateway.name,
      "--gateway-metrics",
      prometheus?.url ?? gateway.metrics,
      "--pod-fields",
    ]
    const plane = new ControlPlane({ dir: join(dir, "server"), port, args: flags })
    try {
      plane.start()
      progress(
        `behind a Gateway: ${JSON.stringify(await story(plane, dir, gateway, place.own.admin, usesPreset))}`,
      )
      await endAll(plane)
      const left = () => leftIn(place.own.admin, ["pods", "secrets", "services", routes])
      const isGone = async () => (await left()).length === 0 || undefined
      await until("everything to be removed", isGone, slowMinute, async () => (await left()).join(", "))
    } finally {
      prometheus?.stop()
      await endAll(plane)
      await place.close()
      gateway.close()
    }
  }),
)
