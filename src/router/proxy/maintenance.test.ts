import { createHash } from "node:crypto"
import { expect, it } from "vitest"
import { fetchFrom, instance, pool, routeTo, TestRouter } from "../router.fixture.ts"

it("serves an operator's page without scripts, and lets only the key's holder through, uncached", async () => {
  const router = await TestRouter.open()
  const shop = await instance((_, response) =>
    response.setHeader("cache-control", "public, max-age=60").end("shop"),
  )
  const hash = createHash("sha256").update("secret").digest("hex")
  const table = routeTo([pool("r1", 100, shop)], {
    maintenance: "closed",
    customMaintenancePage: "<p>Zurück um 12 😴",
  })
  await router.route({ ...table, maintenanceKeyHash: hash })
  const address = await router.address()

  const page = await fetch(`http://${address}/`)
  expect([page.status, await page.text()]).toEqual([503, "<p>Zurück um 12 😴\n"])
  expect(page.headers.get("content-security-policy")).toContain("script-src 'none'")
  expect((await fetchFrom(address, { path: `/.immunity/maintenance/${hash}` })).status).toBe(503)

  const { status, headers } = await fetchFrom(address, { path: "/.immunity/maintenance/secret" })
  expect([status, headers.location]).toEqual([303, "/"])
  const cookie = headers["set-cookie"]?.[0]?.split(";", 1)[0] ?? ""
  expect(await fetchFrom(address, { headers: { cookie } })).toMatchObject({
    body: "shop",
    headers: { "cache-control": "private, max-age=60" },
  })
  expect((await fetchFrom(address, { headers: { cookie: `${cookie}x` } })).status).toBe(503)
  await router.route(table)
  expect((await fetchFrom(address, { headers: { cookie } })).status).toBe(503)
  expect(shop.seen).toHaveLength(1)
})
