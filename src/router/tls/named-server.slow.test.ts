import { chmod, mkdir, rename, rm, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { describe, expect, it } from "vitest"
import { until } from "../../testing/wait.ts"
import { first, second } from "../certificates.fixture.ts"
import { fetchFrom, instance, nobody, pool, routeTo, TestRouter } from "../router.fixture.ts"
import { secureFetch } from "./secure-fetch.fixture.ts"

async function place(router: TestRouter, file: string, ...parts: readonly string[]): Promise<void> {
  const dir = join(router.dir, "certificates")
  await mkdir(dir, { recursive: true })
  await writeFile(join(dir, "new"), parts.join(""), { mode: 0o600 })
  await rename(join(dir, "new"), join(dir, file))
}

async function namedRouter(workers = 0) {
  const shared = { http: await nobody(), https: await nobody() }
  const router = await TestRouter.open({}, { workers, shared })
  const echo = await instance((request, response) =>
    response.end(`${request.headers["x-forwarded-proto"]} ${request.headers.host}`),
  )
  const route = routeTo([pool("r1", 100, echo)], { hosts: ["first.test", "second.test"] })
  await router.route(route)
  return { router, route, ...shared }
}

describe("hosts over TLS", () => {
  for (const workers of [0, 2])
    it(`start serving once they have a certificate, selected per name (${workers} workers)`, async () => {
      const { router, http, https } = await namedRouter(workers)
      const plainly = (host: string) => fetchFrom(http, { headers: { host }, path: "/a?b" })
      expect((await plainly("first.test")).body).toBe("http first.test")
      expect((await router.state()).listeners.https).toBeUndefined()

      await place(router, "a.pem", first.cert, first.key)
      await until("TLS", async () => (await router.state()).listeners.https)
      const greeted = await until("it", () => secureFetch(https, "first.test").catch(() => undefined))
      expect(greeted).toMatchObject({
        status: 200,
        body: "https first.test",
        presented: "first.test",
      })
      const led = await until("the redirect", async () => {
        const response = await plainly(`first.test:${http.split(":")[1]}`)
        return response.status === 308 ? response : undefined
      })
      expect(led.headers.location).toBe(`https://first.test:${https.split(":")[1]}/a?b`)
      // Behind a mapping of ports, the usual one is outside.
      // Each worker loads the certificate in its own time.
      const outside = await until("each worker", async () => (await plainly("First.test")).headers.location)
      expect(outside).toBe("https://first.test/a?b")
      // A host without a certificate stays where it was.
      expect((await plainly("second.test")).body).toBe("http second.test")
      await expect(secureFetch(https, "second.test")).rejects.toThrow()
      expect((await secureFetch(https, "first.test", "other.test")).status).toBe(421)

      await place(router, "b.pem", second.key, second.cert)
      const other = await until("the second", () => secureFetch(https, "SECOND.test").catch(() => undefined))
      expect(other.presented).toBe("second.test")
      expect((await router.state()).degraded).toBeUndefined()

      await router.kill()
      await router.start()
      expect((await secureFetch(https, "second.test")).status).toBe(200)
    })

  it("keep their certificate when its file is damaged, which is reported", async () => {
    const { router, https } = await namedRouter()
    await place(router, "a.pem", first.cert, first.key)
    await until("TLS", () => secureFetch(https, "first.test").catch(() => undefined))
    await place(router, "a.pem", first.cert, second.key)
    expect(await until("a report", async () => (await router.state()).degraded)).toMatch(
      /a\.pem: the key does not belong to the first certificate/,
    )
    expect((await secureFetch(https, "first.test")).status).toBe(200)
    await place(router, "a.pem", first.cert, first.key)
    await chmod(join(router.dir, "certificates", "a.pem"), 0o644)
    await until("a warning", async () => (await router.state()).degraded?.includes("chmod 600"))
    await rm(join(router.dir, "certificates", "a.pem"))
    await until("no report", async () => (await router.state()).degraded === undefined)
  })
})

it("does not redirect HTTPS that a trusted proxy terminated, and has a health check without a host", async () => {
  const { router, route, http } = await namedRouter()
  await place(router, "a.pem", first.cert, first.key)
  await router.kill()
  await router.start()
  const proxied = () => fetchFrom(http, { headers: { host: "first.test", "x-forwarded-proto": "https" } })
  await router.route({ ...route, trustedProxies: [] })
  expect((await proxied()).status).toBe(308)
  await router.route({ ...route, trustedProxies: ["127.0.0.1"] })
  expect((await proxied()).body).toBe("https first.test")
  expect((await fetchFrom(http, { path: "/.immunity/health" })).status).toBe(200)
})

it.each([0, 2])(
  "serves a CDN's visitors without a loop, or reports the loop (%i workers)",
  async (workers) => {
    const { router, route, http } = await namedRouter(workers)
    await place(router, "a.pem", first.cert, first.key)
    await router.kill()
    await router.start()
    const visit = (scheme: string) =>
      fetchFrom(http, { headers: { host: "first.test", "x-forwarded-proto": scheme } })
    const causes = async () =>
      (await router.stats()).routes["papi/prod"]?.interventions?.map(({ cause }) => cause)
    expect((await visit("http")).status).toBe(308)
    expect((await visit("https")).body).toBe("http first.test")
    expect(await causes()).toEqual(["untrusted-proxy"])
    await router.route({ ...route, trustedProxies: ["192.0.2.0/24"] })
    await until(
      "the loop",
      async () => (await visit("https")).status === 308 && (await causes())?.includes("redirect-loop"),
    )
  },
)
