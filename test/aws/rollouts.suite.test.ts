import { join } from "node:path"
import { afterAll, afterEach, beforeAll, describe, it } from "vitest"
import { Users } from "../hosts/users.ts"
import { hasMoto } from "./emulator/moto.ts"
import { Installation } from "./installation.ts"
import { errorResponses, Shop, servedBy } from "./shop.ts"

const [ireland, ohio] = ["eu-west-1", "us-east-2"]
const patience = { timeout: 90_000, interval: 1_000 }
const groups = (count: number, instances: number) => ({
  template: count,
  group: count,
  "target-group": count,
  instance: instances,
})

// CloudWatch's periods are real minutes here, so all four rollouts run at the same time.
describe.skipIf(!hasMoto).concurrent.each([
  ["a reliable AWS", { throttleEvery: 0, staleFor: 0 }],
  ["throttling and stale reads", { throttleEvery: 9, staleFor: 4_000 }],
])("with %s", (_, faults) => {
  let installation: Installation
  beforeAll(async () => {
    installation = await Installation.start([ireland, ohio])
    Object.assign(installation.emulator.faults, faults)
  })
  afterEach(({ task }) => {
    if (task.result?.state === "fail") console.error(installation.diagnosis())
  })
  afterAll(() => installation.close())

  /** An application whose first release serves in two AWS Regions, with traffic in production. */
  async function launch(app: string) {
    const { emulator, plane, dir } = installation
    const staging = await emulator.createSite(ohio, `${app}/staging`)
    const production = await emulator.createSite(ireland, `${app}/production`)
    const shop = new Shop(emulator, join(dir, app), [staging, production], {
      app,
      run: { drain: "1s" },
      test: `node -e 'fetch(process.env.IMMUNITY_URL + "/healthz").then(({ ok }) => process.exit(ok ? 0 : 1))'`,
      regions: [
        { name: "staging", host: `${app}-staging.example.com`, aws: staging.aws },
        {
          name: "production",
          host: `${app}.example.com`,
          size: 2,
          canary: "50%",
          bake: "0s",
          holdback: "none",
          compare: { for: "3m", warmup: "0s" },
          aws: production.aws,
        },
      ].map((region) => ({ ...region, aws: { ...region.aws, metricsDelay: "5s" } })),
    })
    const { commit } = await shop.commit("first")
    await plane.call("POST", "/v1/apps", { url: shop.path, app })
    const outcome = await installation.outcome(app, commit, "production")
    if (outcome !== "succeeded") throw new Error(`the first release of ${app} ended as ${outcome}`)
    return { shop, staging, production, users: new Users(production.balancer.port, 20) }
  }

  it("promotes a good image through two Regions, and keeps the old group for a rollback", async ({
    expect,
    onTestFinished,
  }) => {
    const { shop, staging, production, users } = await launch("good")
    onTestFinished(() => users.stop())
    const { commit } = await shop.commit("second")
    await expect.poll(() => [...production.balancer.weights.values()], { timeout: 180_000 }).toEqual([50, 50])
    const splitAt = Date.now()
    expect(await installation.outcome("good", commit, "production")).toBe("succeeded")
    // Three whole minutes of metrics must have arrived.
    expect(Date.now() - splitAt).toBeGreaterThan(185_000)
    expect([await servedBy(staging), await servedBy(production)]).toEqual([["second"], ["second"]])
    await expect.poll(() => installation.count(ireland, "good"), patience).toMatchObject({ group: 2 })
    await installation.plane.call("POST", "/v1/apps/good/rollback", { reason: "wrong prices" })
    await expect.poll(() => servedBy(production), patience).toEqual(["first"])
    await expect.poll(() => installation.count(ireland, "good"), patience).toEqual(groups(1, 2))
    expect(errorResponses(users)).toEqual([])
    expect(installation.emulator.violations).toEqual([])
  }, 570_000)

  it("rolls back a bad image, locks deployments, and deletes its group", async ({
    expect,
    onTestFinished,
  }) => {
    const { shop, production, users } = await launch("bad")
    onTestFinished(() => users.stop())
    const { commit } = await shop.commit("second", 0.3)
    expect(await installation.outcome("bad", commit, "production")).toBe("rolled-back")
    const { locks, rollouts } = await installation.plane.app("bad")
    expect(locks).toHaveLength(1)
    expect(JSON.stringify(rollouts.find(({ phase }) => phase === "rolled-back"))).toContain("error_rate")
    expect(await servedBy(production)).toEqual(["first"])
    await expect.poll(() => installation.count(ireland, "bad"), patience).toEqual(groups(1, 2))
    const { counts } = installation.emulator.faults
    expect([counts.throttled > 0, counts.stale > 0]).toEqual([faults.throttleEvery > 0, faults.staleFor > 0])
    expect(installation.emulator.violations).toEqual([])
  }, 570_000)
})
