import { spawn } from "node:child_process"
import { closeSync, openSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { it } from "vitest"
import { shutdownAgent } from "../../src/agent/client.ts"
import { socketPath } from "../../src/agent/server.ts"
import type { InstanceView, InvitationView } from "../../src/api/contract/views.ts"
import type { ClusterApi } from "../../src/ports/cluster-api.ts"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { ControlPlane, phaseOf } from "../support/control-plane.ts"
import type { RealCluster } from "../support/kubernetes.ts"
import { Shop } from "../support/shop.ts"
import { progress } from "../support/steps.ts"
import { endAll, onCluster, openPlace } from "./place.ts"

/** Each region has an agent, a kubeconfig and a namespace of its own, as two clusters have. */
async function releases(cluster: RealCluster, dir: string): Promise<void> {
  const place = await openPlace(cluster, dir, "europe")
  const america = await cluster.namespace("america", place.registry)
  const [port = 0, agents = 0, joined = 0, first = 0, second = 0] = await freePorts(5)
  const args = [...place.flags(place.own.kubeconfig), "--agents", `127.0.0.1:${agents}`]
  const plane = new ControlPlane({ dir: join(dir, "server"), port, args })
  const other = join(dir, "america")
  try {
    plane.start()
    await until("the control plane", () => plane.call("GET", "/v1/apps"))
    const invited = await plane.call<InvitationView>("POST", "/v1/servers/invitations", { server: "america" })
    const log = openSync(join(dir, "america.log"), "a", 0o600)
    const where = ["--to", invited.to, "--address", `127.0.0.1:${joined}`, "--dir", other]
    spawn("bin/immunity", ["agent", "join", ...where, ...place.flags(america.kubeconfig)], {
      env: { ...process.env, IMMUNITY_JOIN_TOKEN: invited.token },
      stdio: ["ignore", log, log],
      detached: true,
    })
    closeSync(log)

    const shop = new Shop(join(dir, "repository"), `listen: ${first}`)
    const file = join(shop.path, "immunity.yaml")
    const text = readFileSync(file, "utf8").replace("name: production", "name: europe, traffic: production")
    const line = text.split("\n").find((one) => one.includes("name: europe")) ?? ""
    const next = line
      .replace("name: europe", "name: america, servers: [america]")
      .replace(`${first}`, `${second}`)
    writeFileSync(file, text.replace(line, `${line}\n${next}`))
    const reached = (commit: string, region: string, phase: string) =>
      until(
        `${commit.slice(0, 7)} to be ${phase} in ${region}`,
        async () => (await phaseOf(plane, commit, region, "shop")) === phase || undefined,
        slowMinute,
        async () => JSON.stringify(await plane.app("shop").catch(String)).slice(0, 3_000),
      )
    const good = shop.commit("good")
    await plane.call("POST", "/v1/apps", { url: shop.path, app: "shop" })
    await reached(good, "europe", "succeeded")
    await reached(good, "america", "succeeded")
    for (const [region, api, listen] of [
      ["europe", place.own.admin, first],
      ["america", america.admin, second],
    ] as const) {
      const { status } = await fetch(`http://127.0.0.1:${listen}/`)
      const pods = await regionsOf(api)
      if (status !== 200 || pods.length !== 2 || pods.some((one) => one !== region))
        throw new Error(`${region} answers ${status}, and its namespace has pods of ${pods.join(", ")}`)
    }
    const bad = shop.commit("bad", 500)
    const traffic = setInterval(() => void fetch(`http://127.0.0.1:${first}/`).catch(() => undefined), 20)
    await reached(bad, "europe", "rolled-back").finally(() => clearInterval(traffic))
    if ((await phaseOf(plane, bad, "america", "shop")) !== "none") throw new Error("the bad commit went on")
    const left = await plane.call<readonly InstanceView[]>("GET", "/v1/apps/shop/servers")
    progress(
      `ok   a region in each of two namespaces, ${left.length} instances; a bad commit stayed in the first`,
    )
  } finally {
    await shutdownAgent(socketPath(other), AbortSignal.timeout(30_000)).catch(() => undefined)
    await endAll(plane)
    await place.close()
  }
}

async function regionsOf(api: ClusterApi): Promise<readonly (string | undefined)[]> {
  const query = { labelSelector: "immunity.app=shop" }
  const found = await api.call({ method: "GET", path: "pods", query, signal: AbortSignal.timeout(10_000) })
  const { items } = found as { items: { metadata: { labels: Record<string, string> } }[] }
  return items.map(({ metadata }) => metadata.labels["immunity.region"])
}

it("a good commit reaches two regions, and a bad one stays in the first", ({ skip }) =>
  onCluster(skip, releases))
