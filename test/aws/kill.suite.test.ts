import { expect, it, onTestFinished } from "vitest"
import { until } from "../../src/testing/wait.ts"
import { hasMoto } from "./emulator/moto.ts"
import { Installation } from "./installation.ts"
import { get, servedBy } from "./shop.ts"

const region = "eu-west-1"
const patience = { timeout: 240_000, interval: 1_000 }

it.skipIf(!hasMoto)(
  "leaves no duplicate or orphan when Immunity is killed after each change",
  async () => {
    const installation = await Installation.start([region])
    onTestFinished(() => installation.close())
    const { emulator, plane } = installation
    const { site, shop } = await installation.createShop(
      region,
      "shop",
      { run: { drain: "1s", keep: 0, config: "env" } },
      { autoscale: { max: 4 } },
    )
    const killedAfter = new Set<string>()
    emulator.afterChange = ({ action, body }) => {
      // Each change is fatal once. The SDK makes a new token for every call.
      const change = `${action} ${body.replace(/&?ClientToken=[^&]*/, "")}`
      if (killedAfter.has(change)) return false
      killedAfter.add(change)
      installation.kill()
      return true
    }
    const { commit } = await shop.commit("first")
    await plane.call("POST", "/v1/apps", { url: shop.path, app: "shop" })
    expect(await installation.outcome("shop", commit, "production")).toBe("succeeded")
    const changes = [{ key: "PASSWORD", value: "hunter2-hunter2", secret: true }]
    await until("the setting", () =>
      plane.call("POST", "/v1/apps/shop/configuration", { changes, reason: "db" }, "set"),
    )
    const password = async (): Promise<unknown> =>
      ((await (await get(site, "/env")).json()) as { env: object }).env
    await expect.poll(password, patience).toMatchObject({ PASSWORD: "hunter2-hunter2" })
    const one = { template: 1, group: 1, "target-group": 1, instance: 1, parameter: 1 }
    await expect.poll(() => installation.count(region, "shop"), patience).toEqual(one)
    expect(await servedBy(site)).toEqual(["first"])
    for (const web of [2, 1]) {
      await until("the new size", () =>
        plane.call(
          "POST",
          "/v1/apps/shop/scale",
          { region: "production", sizes: { web }, reason: "load" },
          `scale-${web}`,
        ),
      )
      const ready = async () => (await plane.app("shop")).regions[0]?.ready
      await expect.poll(ready, patience).toBe(web)
      await expect.poll(() => installation.count(region, "shop"), patience).toEqual({ ...one, instance: web })
    }
    await until("the removal", () => plane.call("DELETE", "/v1/apps/shop", { reason: "done" }, "remove"))
    await expect.poll(() => emulator.resources(region), patience).toEqual([])
    // Every change that the IAM policy allows, except those of alarms.
    expect(new Set([...killedAfter].map((change) => change.split(" ")[0])).size).toBe(14)
    expect(emulator.violations).toEqual([])
    console.log(`killed after ${killedAfter.size} changes`)
  },
  900_000,
)
