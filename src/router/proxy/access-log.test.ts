import { readdirSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { appendLines, readLines } from "../../lib/segmented-log.ts"
import { until } from "../../testing/wait.ts"
import { fetchFrom, inFrontOf, named, pool, routeTo, TestRouter } from "../router.fixture.ts"

it.each([0, 2])("logs each request without its secrets, with %i workers", async (workers) => {
  const router = await TestRouter.open({}, { workers })
  await router.route(routeTo([{ ...pool("r1", 100, await named("hi")), release: "abc" }]))
  const headers = { cookie: "s=hunter2", authorization: "hunter2", "x-request-id": 'a"b' }
  for (let n = 0; n < 12; n++)
    await fetchFrom(await router.address(), { path: "/reset/hunter2?key=hunter2", headers })
  await router.route(routeTo([]))
  await fetchFrom(await router.address())
  await router.stop()
  const { text } = await readLines(join(router.dir, "access", "papi"), 0)
  expect(text).not.toContain("hunter2")
  const lines = text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))
  expect(lines).toHaveLength(13)
  expect(lines).toContainEqual({
    at: expect.any(String),
    route: "papi/prod",
    release: "abc",
    instance: "r1-0",
    endpoint: "GET /reset/:id",
    status: 200,
    durationMs: expect.any(Number),
    bytes: 2,
    client: "127.0.0.1",
    requestId: "a_b",
  })
  expect(lines).toContainEqual(expect.objectContaining({ status: 503, error: "no-instance" }))
})

it("keeps serving and warns when the log cannot be written", async () => {
  const { router, address } = await inFrontOf([await named("hi")])
  writeFileSync(join(router.dir, "access"), "")
  await fetchFrom(address)
  await until("the warning", () => router.log.some((line) => line.includes("lines were dropped")))
  expect((await fetchFrom(address)).body).toBe("hi")
})

it("stays within its size, and a follower misses no line across files", async () => {
  const dir = join((await TestRouter.open()).dir, "log")
  for (let n = 100, from = 0; n < 160; n++) {
    await appendLines(dir, Buffer.from(`line ${n}\n`), 120)
    const { text, next } = await readLines(dir, from)
    expect(text).toBe(`line ${n}\n`)
    from = next
  }
  expect(readdirSync(dir).reduce((sum, name) => sum + statSync(join(dir, name)).size, 0)).toBeLessThanOrEqual(
    120,
  )
  expect((await readLines(dir, 0)).text).toMatch(/^line 148\n/)
})
