import { expect, it } from "vitest"
import type { Stats } from "../../protocol/router.ts"
import { fetchFrom, inFrontOf, instance, pool, routeTo } from "../router.fixture.ts"

async function site(options = { remembersRequests: true, reportsRequests: true } as object) {
  const backend = await instance(({ url = "" }, response) =>
    response
      .writeHead(url === "/missing" ? 404 : 200, {
        "content-type": url.startsWith("/api/") ? "application/json" : "text/html",
      })
      .end(),
  )
  const { router, address } = await inFrontOf([backend])
  await router.route(routeTo([pool("r1", 100, backend)], options))
  return {
    async request(path: string, clients: number, more: { method?: string; headers?: object } = {}) {
      for (let i = 0; i < Math.max(3, clients); i++)
        await fetchFrom(address, {
          path: path.replace("N", `${i}`),
          ...more,
          headers: {
            "x-forwarded-for": `192.0.2.${i}`,
            "user-agent": `browser/${i % clients}`,
            ...more.headers,
          },
        })
    },
    popular: async () => ((await router.stats()) as unknown as Stats).routes["papi/prod"]?.popular,
  }
}

it("remembers anonymous GET requests that are shown to be public, and nothing else", async () => {
  const { request, popular } = await site()
  await request("/pricing", 10, {
    headers: { accept: "text/html", referer: "https://mail.example/", cookie: "_ga=1" },
  })
  await request("/products/1", 3, { headers: { "sec-fetch-site": "same-origin" } })
  await request("/api/items?page=2", 3)
  await request("/api/nightly-report", 1)
  await request("/api/locker/770N", 10)
  await request("/api/stock/N", 10)
  await request("/api/prices/N", 3, { headers: { "sec-fetch-site": "same-origin" } })
  for (const personal of ["/results/jane-doe", "/api/locker/4821", "/api/jobs?word=swordfish"])
    await request(personal, 4)
  await request("/cart", 10, { headers: { cookie: "session=abc" } })
  await request("/api/me", 3, { headers: { authorization: "Bearer abc" } })
  await request("/orders", 10, { method: "POST" })
  for (const path of ["/missing", "/logout", "/s/aB3dE9", "/assets/app.js"]) await request(path, 10)

  const requests = await popular()
  expect(requests?.map(({ target }) => target).sort()).toEqual([
    "/api/items?page=2",
    "/api/prices/2",
    "/api/stock/9",
    "/pricing",
    "/products/1",
  ])
  expect(requests?.[0]?.headers).toEqual({
    host: expect.any(String),
    accept: "text/html",
    "x-forwarded-proto": "http",
  })
})

it.each([{}, { remembersRequests: true }])("reports no requests with the options %j", async (options) => {
  const { request, popular } = await site(options)
  await request("/pricing", 3)
  expect(await popular()).toBeUndefined()
})
