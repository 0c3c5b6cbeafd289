import { expect, it } from "vitest"
import type { Stats } from "../../protocol/router.ts"
import { fetchFrom, inFrontOf, instance, pool, routeTo } from "../router.fixture.ts"

async function site(options = { remembersRequests: true, reportsRequests: true } as object) {
  const backend = await instance(({ url = "" }, response) =>
    response.writeHead(url === "/missing" ? 404 : 200).end(),
  )
  const { router, address } = await inFrontOf([backend])
  await router.route(routeTo([pool("r1", 100, backend)], options))
  return {
    async request(path: string, clients: number, more: { method?: string; headers?: object } = {}) {
      for (let i = 0; i < 3; i++)
        await fetchFrom(address, {
          path: path.replace("N", `${i}`),
          ...more,
          headers: { "user-agent": `browser/${i % clients}`, ...more.headers },
        })
    },
    popular: async () => ((await router.stats()) as unknown as Stats).routes["papi/prod"]?.popular,
  }
}

it("remembers anonymous GET requests of three clients, and nothing else", async () => {
  const { request, popular } = await site()
  await request("/pricing", 3, {
    headers: { accept: "text/html", referer: "https://mail.example/", cookie: "_ga=1" },
  })
  await request("/products/N", 3)
  await request("/nightly-report", 2)
  await request("/cart", 3, { headers: { cookie: "session=abc" } })
  await request("/api/me", 3, { headers: { authorization: "Bearer abc" } })
  await request("/orders", 3, { method: "POST" })
  for (const path of ["/missing", "/logout", "/s/aB3dE9", "/assets/app.js"]) await request(path, 3)

  const requests = await popular()
  expect(requests?.map(({ target }) => target).sort()).toEqual([
    "/pricing",
    "/products/0",
    "/products/1",
    "/products/2",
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
