import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { freePort } from "../../src/testing/http-server.ts"
import { until } from "../../src/testing/wait.ts"
import { Users } from "../hosts/users.ts"
import { immunity } from "../support/run.ts"
import { awsEnvironment, hasMoto } from "./emulator/moto.ts"
import { Installation } from "./installation.ts"
import { errorResponses, get } from "./shop.ts"

const region = "eu-west-1"
const patience = { timeout: 120_000, interval: 1_000 }

describe.skipIf(!hasMoto)("an installation on AWS", () => {
  let installation: Installation
  beforeAll(async () => {
    installation = await Installation.start([region])
  })
  afterAll(() => installation.close())

  it("waits for capacity, then scales and replaces instances without failing a request", async () => {
    const { emulator, plane } = installation
    const { site, shop } = await installation.createShop(region, "papi", {
      run: { drain: "3s" },
      build: { by: "ci" },
    })
    emulator.launchFailure = "We currently do not have sufficient t3.micro capacity"
    const { commit, images } = await shop.commit("first")
    await plane.call("POST", "/v1/apps", { url: shop.path, app: "papi" })
    await until("the commit", () => plane.call("POST", "/v1/apps/papi/images", { commit, image: images }))
    await expect
      .poll(async () => JSON.stringify(await plane.app("papi")), patience)
      .toContain(emulator.launchFailure)
    await emulator.restoreCapacity()
    expect(await installation.outcome("papi", commit, "production")).toBe("succeeded")

    const doctor = (env: Readonly<Record<string, string>> = {}) =>
      immunity(["doctor", "--dir", plane.options.dir, "--server", plane.url], {
        ...awsEnvironment(emulator.url),
        ...env,
      })
    expect((await doctor()).stdout).toMatch(
      /checks papi as described.*\nhealthy +aws .*\n.* aws +papi\/production: /,
    )
    const unreachable = await doctor({ AWS_ENDPOINT_URL: `http://127.0.0.1:${await freePort()}` })
    expect(unreachable.stdout).toMatch(/unknown +aws +eu-west-1: AWS cannot be reached/)

    const users = new Users(site.balancer.port, 20)
    const machines = (): readonly string[] =>
      [...emulator.fleet.machines.values()].flatMap(({ group, id, health }) =>
        health === "healthy" ? `${group}-${id}` : [],
      )
    const scale = (size: number) =>
      plane.call("POST", "/v1/apps/papi/scale", {
        region: "production",
        sizes: { web: size },
        reason: "load",
      })
    await scale(3)
    await expect.poll(machines, patience).toHaveLength(3)
    await scale(1)
    await expect.poll(machines, patience).toHaveLength(1)
    const [old = ""] = machines()
    await until("the replacement", () =>
      plane.call("POST", `/v1/apps/papi/instances/${old}/replace`, { reason: "old" }),
    )
    await expect.poll(() => machines().includes(old), patience).toBe(false)
    await users.stop()
    expect(machines()).toHaveLength(1)
    expect(errorResponses(users)).toEqual([])

    await plane.call("DELETE", "/v1/apps/papi", { reason: "done" })
    await expect.poll(() => emulator.resources(region), patience).toEqual([])
    expect((await get(site)).status).toBe(503)
    expect(emulator.violations).toEqual([])
  })

  it("stops the standby group when the surge budget is spent, and recovers from a planned failure", async () => {
    const { emulator, plane } = installation
    const pipeline = { run: { drain: "1s" }, surge: { budget: "20s" }, failures: { every: "1m" } }
    const { site, shop } = await installation.createShop(region, "cart", pipeline, { size: 2 })
    const first = await shop.commit("first")
    await plane.call("POST", "/v1/apps", { url: shop.path, app: "cart" })
    expect(await installation.outcome("cart", first.commit, "production")).toBe("succeeded")
    const users = new Users(site.balancer.port, 20)
    const { commit } = await shop.commit("second")
    expect(await installation.outcome("cart", commit, "production")).toBe("succeeded")
    const one = { template: 1, group: 1, "target-group": 1, instance: 2 }
    await expect.poll(() => installation.count(region, "cart"), patience).toEqual(one)
    const recovered = async () =>
      (await plane.app("cart")).regions[0]?.strength?.failures.some(({ tookMs }) => tookMs !== undefined)
    await expect.poll(recovered, patience).toBe(true)
    await expect.poll(() => installation.count(region, "cart"), patience).toEqual(one)
    await users.stop()
    expect(errorResponses(users)).toEqual([])
    await plane.call("DELETE", "/v1/apps/cart", { reason: "done" })
    await expect.poll(() => emulator.resources(region), patience).toEqual([])
  })
})
