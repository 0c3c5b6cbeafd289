import assert from "node:assert/strict"
import { execFileSync, spawn } from "node:child_process"
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { imageUser } from "../image/story.ts"
import { programs } from "../support/kubernetes.ts"
import { step } from "../support/steps.ts"
import { type ChartContext, chart, withoutFailures } from "./chart-checks.ts"
import { loadOldImages, oldCommit } from "./chart-images.ts"
import type { ChartShop } from "./chart-shop.ts"
import type { Installation } from "./installation.ts"

const secret = "a secret from before the upgrade"

/** Upgrades an installation of chart version 1 under traffic, and then upgrades it again. */
export async function upgradeScenario(context: ChartContext): Promise<void> {
  await step(`the images of ${oldCommit} are loaded`, () => loadOldImages(context))
  const installation = await context.install("shop")
  await installation.addVolume("data-immunity-postgres-0", 999, "b")
  const repository = join(await installation.addVolume("immunity", imageUser, "a"), "repository")
  const shop = context.shop(repository)
  const controlPlane = await installation.mountRepository(repository)
  let token = ""
  await step(`the chart of ${oldCommit} serves a release`, async () => {
    token = await installOldChart(context, installation, shop)
  })
  const ciToken = await installation.immunity("immunity-1", "token create ci --role look")
  const before = await installation.pods("immunity.app=shop", 2)

  await step("it upgrades to this chart", () =>
    withoutFailures(installation, async () => {
      await installation.deploy(chart, { controlPlane })
      await installation.pods("app.kubernetes.io/name=immunity-router,!app.kubernetes.io/component", 0)
      await installation.kubectl(
        "wait",
        "--for=delete",
        "pod",
        "--selector=!app.kubernetes.io/component,app.kubernetes.io/name=immunity-router",
        "--timeout=60s",
      )
    }),
  )
  await step("its tokens, pods and secrets key are kept", () =>
    withoutFailures(installation, async () => {
      assert.deepEqual(await installation.pods("immunity.app=shop", 2), before)
      const host = await installation.clusterIp("immunity")
      await installation.client(host, 7300, ciToken).app("shop")
      await shop.release(installation.client(host, 7300, token), "after the upgrade")
      const output = "--output=jsonpath={.items[*].data.configuration\\.json}"
      const handed = (
        await installation.kubectl("get", "secrets", "--selector=immunity.agent", output)
      ).split(" ")
      assert.ok(handed.every((data) => Buffer.from(data, "base64").toString().includes(secret)))
    }),
  )
  await step("helm upgrade replaces every router, control plane and agent", () =>
    withoutFailures(installation, async () => {
      const selector = "app.kubernetes.io/component in (control-plane,agent,router)"
      const old = await installation.pods(selector, 5)
      const changed = { env: [{ name: "REVISION", value: "3" }] }
      await installation.deploy(chart, {
        controlPlane: { ...controlPlane, ...changed },
        agent: changed,
        router: changed,
      })
      await installation.kubectl(
        "wait",
        "--for=delete",
        "--timeout=90s",
        ...old.map(({ name }) => `pod/${name}`),
      )
      await installation.pods(selector, 5)
    }),
  )
  await installation.remove()
}

/** Returns the API token. */
async function installOldChart(
  { cluster, dir }: ChartContext,
  installation: Installation,
  shop: ChartShop,
): Promise<string> {
  const oldChart = join(dir, "old-chart")
  mkdirSync(oldChart)
  execFileSync("tar", ["-x", "-C", oldChart], {
    input: execFileSync("git", ["archive", `${oldCommit}:examples/kubernetes`]),
  })
  await installation.deploy(oldChart, { image: "localhost/old" })
  const patch = {
    spec: { template: { spec: { containers: [installation.registrySidecar("localhost/old")] } } },
  }
  await installation.kubectl("patch", "deployment", "immunity-agent", "--patch", JSON.stringify(patch))
  const token = await installation.kubectl("exec", "immunity-0", "--", "cat", "/var/lib/immunity/token")
  const [port = 0] = await freePorts(1)
  const args = [
    "--kubeconfig",
    cluster.kubeconfig,
    "--namespace",
    "shop",
    "port-forward",
    "immunity-0",
    `${port}:7300`,
  ]
  const forwarding = spawn(join(programs, "kubectl"), args, { stdio: "ignore" })
  try {
    const plane = installation.client("127.0.0.1", port, token)
    await shop.add(plane)
    const changes = [{ key: "password", value: secret, secret: true }]
    await until("the secret to be set", () =>
      plane.call("POST", "/v1/apps/shop/configuration", { changes, reason: "a test" }),
    )
    await shop.release(plane, "first")
  } finally {
    forwarding.kill()
  }
  return token
}
