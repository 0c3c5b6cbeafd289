import { expect, it } from "vitest"
import { fetchFrom } from "../router.fixture.ts"
import { openSite } from "../skew/site.fixture.ts"

/** All of them have the same address and browser, as in an office. */
function browserOf(address: string) {
  let cookie = ""
  return async (path: string, destination = "document") => {
    const sent = {
      "user-agent": "Mozilla/5.0",
      "sec-fetch-site": "same-origin",
      "sec-fetch-dest": destination,
    }
    const { headers } = await fetchFrom(address, { path, headers: { ...sent, cookie } })
    cookie = headers["set-cookie"]?.[0]?.split(";")[0] ?? cookie
    return headers["x-immunity-pool"]
  }
}

it("gives a canary the first browser that opens a page, and no colleague, program or open tab", async () => {
  const { address, shift } = await openSite()
  const ana = browserOf(address)
  const ben = browserOf(address)
  expect(await ana("/")).toBe("r1")
  await shift(0.0001, { usage: [] })
  expect(await ana("/api", "empty")).toBe("r1")
  const program = await fetchFrom(address, { path: "/", headers: { accept: "text/html" } })
  expect(program.headers["x-immunity-pool"]).toBe("r1")
  const pools = [await ben("/"), await ben("/api", "empty"), await ana("/"), await ben("/")]
  expect(pools).toEqual(["r2", "r2", "r1", "r2"])
})
