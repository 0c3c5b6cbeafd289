import { expect, it } from "vitest"
import type { RouteStats, Stats } from "../../protocol/router.ts"
import { mergeRoutes } from "../control/stats.ts"
import { fetchFrom, inFrontOf, instance } from "../router.fixture.ts"
import { FailedEndpoints } from "./failed-endpoints.ts"

it("counts failures by endpoint outside of a rollout, and names no invented path", async () => {
  const backend = await instance(({ url = "" }, response) => {
    if (url.endsWith("break")) return void response.write("[", () => response.destroy())
    response.writeHead(url.endsWith("fail") ? 500 : 200).end()
  })
  const { router, address } = await inFrontOf([backend])
  const failedAt = async (): Promise<RouteStats["failedAt"]> =>
    ((await router.stats()) as unknown as Stats).routes["papi/prod"]?.failedAt
  for (let i = 0; i < 30; i++)
    for (const path of ["/items/1", "/checkout"]) await fetchFrom(address, { path })
  expect(await failedAt()).toBeUndefined()

  await fetchFrom(address, { path: "/checkout?fail", method: "POST" })
  for (const path of ["/items/2?fail", "/items/3?break", "/guess?fail"])
    await fetchFrom(address, { path }).catch(() => undefined)
  expect(await failedAt()).toEqual({ "POST /checkout": 1, "GET /items/:id": 2 })
})

function afterOldIncident(prefix: string): FailedEndpoints {
  const failures = new FailedEndpoints()
  for (let i = 0; i < 20_000; i++) failures.add(`GET /${prefix}${i % 20}`)
  return failures
}

it("keeps a newly failing endpoint among old and scattered failures", () => {
  const failures = afterOldIncident("old")
  for (let i = 0; i < 1_000; i++) failures.add(i % 5 === 0 ? "POST /checkout" : `GET /scan${i}`)
  expect(Object.keys(failures.toJSON() ?? {})).toHaveLength(20)
  expect(failures.toJSON()?.["POST /checkout"]).toBeGreaterThan(150)
})

it("adds up workers within the limit, and keeps the endpoint that fails now", () => {
  const workers = ["a", "b", "c"].map((prefix) => {
    const failures = afterOldIncident(prefix)
    for (let i = 0; i < 10; i++) failures.add("POST /checkout")
    return { web: { pools: {}, own: {}, fellBack: {}, failedAt: failures.toJSON() } }
  })
  const failedAt = mergeRoutes(workers).web?.failedAt ?? {}
  expect(Object.keys(failedAt)).toHaveLength(20)
  expect(failedAt["POST /checkout"]).toBe(30)
})
