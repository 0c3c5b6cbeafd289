import assert from "node:assert/strict"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { InstanceView, InvitationView } from "../../src/api/contract/views.ts"
import { sleep, slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import type { ControlPlane } from "../support/control-plane.ts"
import { PostgresServer, postgresBin } from "../support/postgres.ts"
import { login } from "../support/registry.ts"
import { step } from "../support/steps.ts"
import { type ChartContext, chart, withoutFailures } from "./chart-checks.ts"
import type { ChartShop } from "./chart-shop.ts"
import type { Installation } from "./installation.ts"

type Scene = {
  readonly context: ChartContext
  readonly installation: Installation
  readonly plane: ControlPlane
  readonly shop: ChartShop
}

const enrollmentUrl = "https://immunity-enrollment.europe.svc.cluster.local:7400"

/** A new installation with an external database loses its control planes, its agent and each node. */
export async function availabilityScenario(context: ChartContext): Promise<void> {
  assert.ok(postgresBin, "PostgreSQL is not installed")
  const [port = 0] = await freePorts(1)
  const database = new PostgresServer(postgresBin, { host: context.cluster.gateway, port })
  try {
    await database.start()
    const installation = await context.install("europe", { "registry-login": "ci:expired" })
    const repository = join(context.dir, "repository")
    const shop = context.shop(repository)
    await step("a new installation spreads over both nodes", async () => {
      await installation.deploy(chart, {
        database: { url: `postgres://immunity@${context.cluster.gateway}:${port}/postgres` },
        controlPlane: await installation.mountRepository(repository),
        agent: { sidecars: [installation.registrySidecar("localhost/immunity")] },
        enrollment: { url: enrollmentUrl, service: { type: "ClusterIP" } },
        ingress: { host: "immunity.example.com" },
      })
      await assertSpread(installation)
    })
    const scene = { context, installation, plane: await installation.plane(), shop }
    await step("users, tokens and keys of one control plane work on the other", () => shareSettings(scene))
    await step("the agent uses a registry password that changed after its start", () => rotateLogin(scene))
    await step("without control planes and agent, new routers serve new pods", () => serveUnattended(scene))
    for (const round of [1, 2]) await loseAgentNode(scene, round)
    await step("a second installation joins, and serves its region itself", () => joinCluster(scene))
  } finally {
    await database.close()
  }
}

async function assertSpread(installation: Installation): Promise<void> {
  for (const name of ["control-plane", "router"] as const)
    assert.deepEqual((await installation.component(name, 2)).map(({ node }) => node).sort(), ["a", "b"])
}

async function shareSettings({ installation }: Scene): Promise<void> {
  const [one, other] = await installation.component("control-plane", 2)
  assert.ok(one && other)
  const status = async (token?: string): Promise<number> =>
    (
      await fetch(`http://${other.ip}:7300/v1/apps`, {
        headers: token ? { authorization: `Bearer ${token}` } : {},
      })
    ).status
  assert.equal(await status(), 401)
  await installation.immunity(one.name, "user set ana --role release")
  await installation.immunity(one.name, "metrics key datadog https://metrics.example.com", "the-key")
  const token = await installation.immunity(one.name, "token create laptop --user ana")
  await until("the token on the other control plane", async () => (await status(token)) === 200)
  const key = await installation.kubectl("exec", other.name, "--", "cat", "metric-keys/datadog")
  assert.equal(key, "https://metrics.example.com\nthe-key")
  await installation.immunity(other.name, "user remove ana")
  await until(
    "the user's removal",
    async () => !(await installation.immunity(one.name, "user list")).includes("ana"),
  )
}

async function rotateLogin({ installation, plane, shop }: Scene): Promise<void> {
  const patch = JSON.stringify({ stringData: { "registry-login": login } })
  await installation.kubectl("patch", "secret", "immunity", "--patch", patch)
  const [{ name } = { name: "" }] = await installation.component("agent", 1)
  // A change of the pod makes the kubelet update its volumes now, instead of within a minute.
  await installation.kubectl("annotate", "pod", name, "rotated=true")
  await until(
    "the new password in the agent's pod",
    async () =>
      (await installation.kubectl("exec", name, "--", "cat", "/run/immunity/registry/login")) === login,
  )
  await shop.add(plane)
  await shop.release(plane, "first")
}

async function serveUnattended({ installation }: Scene): Promise<string> {
  const original = await installation.pods("immunity.app=shop", 2)
  const stopped = ["--selector", "app.kubernetes.io/component in (control-plane,agent)"]
  await installation.kubectl("scale", "deployments", ...stopped, "--replicas=0")
  await installation.kubectl("wait", "--for=delete", "pods", ...stopped, "--timeout=60s")
  const result = await withoutFailures(installation, async () => {
    await installation.kubectl("rollout", "restart", "deployment/immunity-routers")
    await installation.kubectl("rollout", "status", "deployment/immunity-routers")
    // Once both are gone, only their replacements can respond.
    for (const { name } of original) {
      await installation.kubectl("delete", "pod", name, "--wait=false")
      await installation.pods("immunity.app=shop", 2)
    }
    await until("the original pods to stop", async () => {
      const responses = original.map(({ ip }) =>
        fetch(`http://${ip}:8080`, { signal: AbortSignal.timeout(500) }),
      )
      return (await Promise.allSettled(responses)).every(({ status }) => status === "rejected")
    })
    await sleep(3_000)
  })
  await installation.kubectl("scale", "deployment/immunity", "--replicas=2")
  await installation.kubectl("scale", "deployment/immunity-agent", "--replicas=1")
  await Promise.all([installation.component("control-plane", 2), installation.component("agent", 1)])
  return result
}

/** The agent moves to the surviving node, so that the second round loses the other one. */
async function loseAgentNode(scene: Scene, round: number): Promise<void> {
  const { context, installation, plane, shop } = scene
  const [previous] = await servingInstances(plane)
  await step(`release ${round} is promoted`, () =>
    withoutFailures(installation, () => shop.release(plane, `good ${round}`)),
  )
  const [{ node } = { node: "" }] = await installation.component("agent", 1)
  await step(`without node ${node}, traffic and rollback work`, async () => {
    const users = await installation.traffic()
    const lostAt = Date.now()
    const since = (at: number): string => `${Math.round((at - lostAt) / 1_000)}s`
    try {
      await context.cluster.loseNode(node, installation.api)
      await installation.component("control-plane", 1)
      await until("the rollback to be accepted", () =>
        plane.call("POST", "/v1/apps/shop/rollback", { reason: "a test" }, `rollback-${round}`),
      )
      await until(
        "the previous release to serve",
        async () => {
          const serving = await servingInstances(plane)
          const isBack = serving.length > 0 && serving.every(({ commit }) => commit === previous?.commit)
          return isBack && (await isInAccessLog(plane, serving))
        },
        slowMinute,
        async () => JSON.stringify(await plane.app("shop").catch(String)).slice(0, 3_000),
      )
      const rolledBackAt = Date.now()
      await sleep(5_000)
      await users.stop()
      const failed = users.seen.filter(({ failure }) => failure !== undefined)
      const last = Math.max(lostAt, ...failed.map(({ at }) => at))
      // The Service uses the lost router until Kubernetes notices, which takes 10s in this cluster.
      assert.ok(
        last - lostAt < 20_000,
        `requests still failed ${since(last)} after the loss: ${failed.at(-1)?.failure}`,
      )
      return `${failed.length} of ${users.seen.length} requests failed, the last after ${since(last)}; rolled back after ${since(rolledBackAt)}`
    } finally {
      await users.stop()
    }
  })
  await context.cluster.reviveNode(node)
  await assertSpread(installation)
  const [pod] = await installation.component("control-plane", 2)
  await installation.immunity(pod?.name ?? "", "lock release shop --reason investigated --yes")
}

async function servingInstances(plane: ControlPlane): Promise<readonly InstanceView[]> {
  const all = await until("the instances", () =>
    plane.call<readonly InstanceView[]>("GET", "/v1/apps/shop/servers"),
  )
  return all.filter(({ state, weight }) => state === "ready" && weight > 0)
}

/** Whether the routers' latest request went to one of these instances. */
async function isInAccessLog(plane: ControlPlane, instances: readonly InstanceView[]): Promise<boolean> {
  let [from, latest] = ["", ""]
  for (let pages = 0; pages < 50; pages++) {
    const query = new URLSearchParams({ from })
    const page = await plane.call<{ text: string; next: string }>("GET", `/v1/apps/shop/access-log?${query}`)
    if (page.text === "") break
    ;[from, latest] = [page.next, page.text.trim().split("\n").at(-1) ?? ""]
  }
  return instances.some(({ id }) => latest.includes(`"${id}"`))
}

async function joinCluster({ context, installation, plane, shop }: Scene): Promise<string> {
  const invited = await plane.call<InvitationView>("POST", "/v1/servers/invitations", { server: "america" })
  assert.equal(invited.to, enrollmentUrl)
  const america = await context.install("america", { "join-token": invited.token })
  await america.deploy(chart, {
    join: { to: invited.to, address: "immunity-agent.america.svc.cluster.local:7301" },
    agent: { sidecars: [america.registrySidecar("localhost/immunity")] },
    ports: [{ name: "america", port: 80, targetPort: 8001 }],
  })
  // The token is used up, so the next agent needs the identity that this one stored.
  await america.kubectl("delete", "pod", "--selector=app.kubernetes.io/component=agent")
  const region =
    '  - { name: america, listen: ":8001", servers: [america], routers: [america], size: 1, bake: 0s }\n'
  const text = readFileSync(shop.file, "utf8").replace(
    "name: production",
    "name: production, traffic: production",
  )
  writeFileSync(shop.file, text.replace("build:", `${region}build:`))
  await withoutFailures(installation, () => shop.release(plane, "two regions", { region: "america" }))
  await america.pods("immunity.region=america", 1)
  await step("a bad release is rolled back from the counters of the routers", async () => {
    const users = await installation.traffic()
    await shop.release(plane, "bad", { status: 500, phase: "rolled-back" }).finally(() => users.stop())
  })
  await installation.remove()
  return withoutFailures(america, () => sleep(10_000)).finally(() => america.remove())
}
