import type { ServerResponse } from "node:http"
import { describe, expect, it } from "vitest"
import { losableServer } from "../../testing/stoppable-server.ts"
import { until } from "../../testing/wait.ts"
import { Instance } from "../proxy/instance.ts"
import { defaultLimits } from "../proxy/limits.ts"
import { usableMembers } from "../proxy/usable-instances.ts"
import { fetchFrom, inFrontOf, instance, named, pool, routeTo, TestRouter } from "../router.fixture.ts"

const health = { path: "/health", intervalMs: 50, timeoutMs: 5_000, rise: 2, fall: 3 }

/** An instance that responds with its name; the test sets the result of its health checks. */
async function patient(name: string) {
  const health = { status: 200, checks: 0 }
  const copy = await instance((request, response) => {
    if (request.url === "/health") {
      health.checks += 1
      response.writeHead(health.status).end()
    } else response.end(name)
  })
  return { ...copy, health, users: () => copy.seen.filter(({ url }) => url !== "/health").length }
}

async function checkedAgain(copy: { readonly health: { checks: number } }, times: number): Promise<void> {
  const enough = copy.health.checks + times
  await until(`${times} checks`, () => copy.health.checks >= enough)
}

describe("active health", () => {
  it("sends no traffic to an instance before its first passing check", async () => {
    const [old, fresh] = [await patient("old"), await patient("fresh")]
    fresh.health.status = 503
    const router = await TestRouter.open()
    await router.route(routeTo([pool("r1", 100, old, fresh)], { health }))
    const address = await router.address()
    await until("the first pass of the old one", async () => (await fetchFrom(address)).body === "old")
    await checkedAgain(fresh, 4)
    for (let n = 0; n < 20; n++) expect((await fetchFrom(address)).body).toBe("old")
    expect(fresh.users()).toBe(0)
    fresh.health.status = 200
    await until("the fresh one", async () => (await fetchFrom(address)).body === "fresh")
  })

  it("fails requests instead of using an instance that never passed", async () => {
    const fresh = await patient("fresh")
    fresh.health.status = 500
    const router = await TestRouter.open()
    await router.route(routeTo([pool("r1", 100, fresh)], { health }))
    const response = await fetchFrom(await router.address())
    expect(response).toMatchObject({ status: 503, headers: { "x-immunity-router": "no-instance" } })
    expect(fresh.users()).toBe(0)
  })

  it("serves from new instances as soon as it has acknowledged their table", async () => {
    const router = await TestRouter.open()
    for (const release of ["r1", "r2", "r3"]) {
      await router.route(routeTo([pool(release, 100, await patient(release))], { health }))
      expect((await fetchFrom(await router.address())).body).toBe(release)
    }
  })

  it("keeps the previous table until the instances that replace it are checked", async () => {
    const router = await TestRouter.open()
    await router.route(routeTo([pool("r1", 100, await patient("old"))], { health }))
    const address = await router.address()
    const checks: ServerResponse[] = []
    const fresh = await instance((request, response) =>
      request.url === "/health" ? checks.push(response) : response.end("fresh"),
    )
    const routed = router.route(routeTo([pool("r2", 100, fresh)], { health }))
    await until("the first check", () => checks.length > 0)
    expect((await fetchFrom(address)).status).toBe(200)
    checks[0]?.end()
    await routed
    expect((await fetchFrom(address)).body).toBe("fresh")
  })

  it("keeps serving from instances that had traffic before their route got health checks", async () => {
    const router = await TestRouter.open()
    const live = await instance((request, response) => request.url === "/health" || response.end("live"))
    await router.route(routeTo([pool("r1", 100, live)]))
    await router.route(routeTo([pool("r1", 100, live)], { health: { ...health, timeoutMs: 3_600_000 } }))
    expect((await fetchFrom(await router.address())).body).toBe("live")
  })

  it("checks an instance first if it was only on another route without health checks", async () => {
    const router = await TestRouter.open()
    const fresh = await patient("fresh")
    fresh.health.status = 500
    const pools = [pool("r1", 100, fresh)]
    const forTests = routeTo(pools, { route: "papi/prod/preview" })
    await router.route(forTests)
    await router.route(forTests, routeTo(pools, { health }))
    expect((await fetchFrom(await router.address())).status).toBe(503)
  })

  it("gives a check its whole timeout once it has connected", async () => {
    const router = await TestRouter.open()
    const slow = await instance((request, response) =>
      setTimeout(() => response.end("slow"), request.url === "/health" ? 1_300 : 0),
    )
    await router.route(routeTo([pool("r1", 100, slow)], { health: { ...health, timeoutMs: 60_000 } }))
    const address = await router.address()
    await until("its first pass", async () => (await fetchFrom(address)).body === "slow")
  })

  it("notices a machine that accepts no connection without waiting for the timeout", async () => {
    const router = await TestRouter.open()
    const far = await losableServer()
    const rarely = { ...health, intervalMs: 3_000, timeoutMs: 3_600_000, fall: 1 }
    await router.route(routeTo([pool("r1", 100, far)], { health: rarely }))
    await until("its first pass", () => router.log.some((line) => line.includes("is healthy")))
    far.lose()
    await until("its failure", () => router.log.some((line) => line.includes("is unhealthy")))
  })

  it("applies a table even if its instances never respond to a check", async () => {
    const router = await TestRouter.open()
    const silent = await instance(() => undefined)
    await router.route(routeTo([pool("r1", 100, silent)], { health: { ...health, timeoutMs: 3_600_000 } }))
    expect((await fetchFrom(await router.address())).status).toBe(503)
  })

  it("changes an instance's health only after several consecutive results", async () => {
    const [one, two, three] = [await patient("one"), await patient("two"), await patient("three")]
    const router = await TestRouter.open()
    await router.route(routeTo([pool("r1", 100, one, two, three)], { health }))
    const address = await router.address()
    const bodies = async () => {
      const seen = new Set<string>()
      for (let n = 0; n < 30; n++) seen.add((await fetchFrom(address)).body)
      return seen
    }
    await until("all three", async () => (await bodies()).size === 3)
    three.health.status = 503
    await checkedAgain(three, 1)
    three.health.status = 200
    await checkedAgain(three, 2)
    expect(router.log.filter((line) => line.startsWith("an instance is unhealthy"))).toEqual([])
    three.health.status = 503
    await until("three out", async () => !(await bodies()).has("three"))
    three.health.status = 200
    await until("three back", async () => (await bodies()).has("three"))
  })

  it("counts a response that does not come in time as a bad one", async () => {
    const well = await patient("well")
    let hangs = false
    const stuck = await instance((request, response) => {
      if (request.url !== "/health" || !hangs) response.end("stuck")
    })
    const router = await TestRouter.open()
    const patience = { ...health, timeoutMs: 200 }
    await router.route(routeTo([pool("r1", 100, well, stuck)], { health: patience }))
    const address = await router.address()
    await until("the stuck one", async () => (await fetchFrom(address)).body === "stuck")
    hangs = true
    await until("it is out", () =>
      router.log.some((line) => line.includes('"r1-1"') && line.includes("unhealthy")),
    )
    for (let n = 0; n < 20; n++) expect((await fetchFrom(address)).body).toBe("well")
  })

  it("uses all instances of a mostly failing stable pool, but never the canary", async () => {
    const [one, two, canary] = [await patient("one"), await patient("two"), await patient("canary")]
    const router = await TestRouter.open()
    await router.route(routeTo([pool("r6", 100, one, two), pool("r7", 0, canary)], { stable: "r6", health }))
    const address = await router.address()
    await until("first passes", async () => {
      await fetchFrom(address)
      return one.users() * two.users() > 0
    })
    one.health.status = 503
    two.health.status = 503
    await until("both are marked", () => router.log.filter((line) => line.includes("unhealthy")).length >= 2)
    const [ofOne, ofTwo] = [one.users(), two.users()]
    for (let n = 0; n < 40; n++) expect(["one", "two"]).toContain((await fetchFrom(address)).body)
    expect(one.users()).toBeGreaterThan(ofOne)
    expect(two.users()).toBeGreaterThan(ofTwo)
    expect(canary.users()).toBe(0)
  })

  it("falls back from a failing canary to the stable pool and counts it", async () => {
    const [stable, canary] = [await patient("stable"), await patient("canary")]
    const router = await TestRouter.open()
    await router.route(routeTo([pool("r7", 100, canary), pool("r6", 0, stable)], { stable: "r6", health }))
    const address = await router.address()
    await until("the canary", async () => (await fetchFrom(address)).body === "canary")
    canary.health.status = 503
    await until("the stable one", async () => (await fetchFrom(address)).body === "stable")
    const before = (await router.stats()).routes["papi/prod"]?.fellBack.r7 ?? 0
    for (let n = 0; n < 5; n++) expect((await fetchFrom(address)).body).toBe("stable")
    expect((await router.stats()).routes["papi/prod"]?.fellBack).toEqual({ r7: before + 5 })
  })

  it("resumes serving after a restart without waiting for health checks", async () => {
    const slow = await instance((request, response) => {
      if (request.url !== "/health" || slowly === 0) response.end("here")
    })
    let slowly = 0
    const router = await TestRouter.open()
    await router.route(routeTo([pool("r1", 100, slow)], { health }))
    const address = await router.address()
    await until("the first pass", async () => (await fetchFrom(address)).status === 200)
    slowly = 1
    await router.kill()
    await router.start()
    expect((await fetchFrom(address)).body).toBe("here")
  })
})

describe("passive health", () => {
  it("ejects an instance after five consecutive 5xx responses, if enabled", async () => {
    const well = await named("well")
    const ill = await instance((_, response) => response.writeHead(500).end("ill"))
    const { router, address } = await inFrontOf([well, ill], { ejectAfter5xx: 5, ejection: 60_000 })
    await until("ejection", async () => {
      await fetchFrom(address)
      return (await router.state()).instances["r1-1"]?.ejected
    })
    expect(ill.seen).toHaveLength(5)
    for (let n = 0; n < 20; n++) expect((await fetchFrom(address)).body).toBe("well")
  })

  it("ejects at most 10% of a pool, but at least one instance", () => {
    const member = (at: number, bad: boolean) => {
      const one = new Instance(`r1-${at}`, "127.0.0.1:9", defaultLimits)
      for (let n = 0; bad && n < defaultLimits.ejectAfter; n++)
        one.passive.unreachable(0, defaultLimits, false)
      return { instance: one }
    }
    const usable = (size: number, bad: number) => {
      const all = Array.from({ length: size }, (_, at) => member(at, at < bad))
      return usableMembers(all, all, true, 1).length
    }
    expect(usable(2, 1)).toBe(1)
    expect(usable(2, 2)).toBe(1)
    expect(usable(20, 1)).toBe(19)
    expect(usable(20, 20)).toBe(18)
    expect(usable(1, 1)).toBe(1)
  })

  it("stops routing to an unresponsive instance without counting it as failing", () => {
    const seen = (isSilent: boolean) => {
      const { passive } = new Instance("r1-0", "127.0.0.1:9", defaultLimits)
      for (let n = 0; n < defaultLimits.ejectAfter; n++) passive.unreachable(0, defaultLimits, isSilent)
      return [passive.isEjected(1), passive.isRefusing(1)]
    }
    expect(seen(true)).toEqual([true, false])
    expect(seen(false)).toEqual([true, true])
  })

  it("avoids a lost instance even while its replacement is unchecked", () => {
    const marks = ["failing", undefined, "unproven"] as const
    const all = marks.map((mark, at) => {
      const instance = new Instance(`r1-${at}`, "127.0.0.1:9", defaultLimits)
      instance.mark = mark
      return { instance }
    })
    expect(usableMembers(all, all, true, 1).map(({ instance }) => instance.id)).toEqual(["r1-1"])
  })

  it("lengthens repeated ejections and resets after a healthy period", () => {
    const limits = { ...defaultLimits, ejectAfter5xx: 1, ejection: 100 }
    const { passive } = new Instance("r1-0", "127.0.0.1:9", limits)
    const until = (from: number) => {
      let now = from
      while (passive.isEjected(now)) now += 1
      return now - from
    }
    passive.responded(true, 0, limits)
    expect(until(0)).toBe(100)
    passive.responded(true, 100, limits)
    expect(until(100)).toBe(200)
    passive.responded(false, 400, limits)
    passive.responded(true, 450, limits)
    expect(until(450)).toBe(300)
    passive.responded(false, 2_000, limits)
    passive.responded(true, 2_001, limits)
    expect(until(2_001)).toBe(100)
  })
})
