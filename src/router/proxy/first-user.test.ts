import { expect, it } from "vitest"
import { fetchFrom } from "../router.fixture.ts"
import { openSite } from "../skew/site.fixture.ts"

const browser = (number: number, destination = "document") => ({
  "user-agent": "Mozilla/5.0 Chrome/130.0",
  "x-forwarded-for": `10.0.0.${number}`,
  "sec-fetch-site": "same-origin",
  "sec-fetch-dest": destination,
})

it("gives a canary the first browser that opens a page, and no other user or open tab", async () => {
  const { address, shift } = await openSite()
  await shift(0.01, { usage: [] })
  const poolOf = async (path: string, headers: Record<string, string>) =>
    (await fetchFrom(address, { path, headers })).headers["x-immunity-pool"]
  expect(await poolOf("/api", browser(1, "empty"))).toBe("r1")
  expect(await poolOf("/", { accept: "text/html" })).toBe("r1")
  const pools = []
  for (const number of [2, 1, 3, 2]) pools.push(await poolOf("/", browser(number)))
  expect(pools).toEqual(["r2", "r1", "r1", "r2"])
})
