import { get } from "node:http"
import { networkInterfaces } from "node:os"
import { expect, it } from "vitest"
import { readOptions } from "../control/read-options.ts"
import { fetchFrom, named, nobody, pool, routeTo, TestRouter } from "../router.fixture.ts"

const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((one) => one?.address === "::1")

it("adds IPv6 to the default addresses of host names, and to no other", () => {
  expect(readOptions({ dir: "d" }).shared.ipv6).toEqual(["http", "https"])
  expect(readOptions({ dir: "d", http: ":80" }).shared.ipv6).toEqual(["https"])
})

it.for([0, 1])(
  "serves a host name over IPv4, and over IPv6 if the machine has it, with %i workers",
  async (workers) => {
    const http = await nobody()
    const router = await TestRouter.open({}, { workers, shared: { http, https: undefined, ipv6: ["http"] } })
    await router.route(routeTo([pool("r1", 100, await named("shop"))], { hosts: ["shop.test"] }))
    const headers = { host: "shop.test" }
    const status = await new Promise((resolve) =>
      get({ host: "::1", port: http.split(":")[1], headers, agent: false }, (response) =>
        resolve(response.resume().statusCode),
      ).on("error", () => resolve(undefined)),
    )
    expect(status).toBe(hasIpv6 ? 200 : undefined)
    expect((await fetchFrom(http, { headers })).body).toBe("shop")
    expect((await router.state()).degraded).toBeUndefined()
  },
)
