import { readdir, stat, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { describe, expect, it } from "vitest"
import { until } from "../../testing/wait.ts"
import { fetchFrom, instance, nobody, pool, routeTo, TestRouter } from "../router.fixture.ts"
import { secureFetch } from "../tls/secure-fetch.fixture.ts"
import { acmeFiles } from "./account.ts"
import { giveAccount, hasPebble, pebble } from "./pebble.fixture.ts"

async function shop() {
  const shared = { http: await nobody(), https: await nobody() }
  const router = await TestRouter.open({}, { shared })
  const echo = await instance((request, response) => response.end(request.headers["x-forwarded-proto"]))
  await router.route(routeTo([pool("r1", 100, echo)], { hosts: ["shop.test"] }))
  return { router, certificates: join(router.dir, "certificates"), ...shared }
}

describe.skipIf(!hasPebble)("certificates from an authority", () => {
  it("are issued and renewed under load without failed requests", {
    timeout: 60_000,
  }, async () => {
    const { certificates, http, https } = await shop()
    await giveAccount(certificates, await pebble({ http, https, seconds: 6 }))
    const plainly = () => fetchFrom(http, { headers: { host: "shop.test" } })
    await until("a certificate", async () => {
      const { status } = await plainly()
      expect([200, 308]).toContain(status)
      return status === 308
    })
    // The first certificate may be about to be renewed already; the second is used for all of its time.
    const serials = new Set<string>()
    let requestCount = 0
    while (serials.size < 3) {
      const response = await secureFetch(https, "shop.test")
      expect(response).toMatchObject({ status: 200, body: "https" })
      serials.add(response.serial)
      requestCount += 1
    }
    expect(requestCount).toBeGreaterThan(20)
    for (const file of ["acme-shop.test.pem", "acme/account.key"])
      expect((await stat(join(certificates, file))).mode & 0o077).toBe(0)
    expect(await readdir(acmeFiles(certificates).tokens)).toEqual([])
  })

  it("use the TLS challenge if the HTTP port is unreachable", { timeout: 60_000 }, async () => {
    const { router, certificates, https } = await shop()
    const account = await pebble({ http: await nobody(), https, seconds: 3_600 })
    await giveAccount(certificates, account)
    const refused = await until("a refusal", async () => (await router.state()).certificateTroubles?.[0])
    expect(refused.problem).toMatch(
      /^shop\.test has no certificate yet: .*; next attempt at \d\d:\d\d UTC\. Fix the cause, or add your own certificate: immunity certificate add$/,
    )
    // The next try is minutes away.
    await router.stop()
    const { failures } = acmeFiles(certificates)
    const hosts = { "shop.test": { count: 1, because: "", nextAt: 0 } }
    await writeFile(failures, JSON.stringify({ account: JSON.stringify(account), hosts }))
    await router.start()
    const response = await until("TLS", () => secureFetch(https, "shop.test").catch(() => undefined))
    expect(response.status).toBe(200)
    await until("no report", async () => (await router.state()).certificateTroubles === undefined)
  })
})

it("a certificate authority outage is reported and does not affect traffic", async () => {
  const { router, certificates, http } = await shop()
  const directory = `https://${await nobody()}/dir`
  await giveAccount(certificates, { mail: "ops@shop.test", termsAcceptedAt: "2026-12-01", directory })
  const output = await until("a report", async () => (await router.state()).certificateTroubles?.[0]?.problem)
  expect(output).toContain("shop.test has no certificate yet: connect ECONNREFUSED")
  expect((await fetchFrom(http, { headers: { host: "shop.test" } })).body).toBe("http")
})
