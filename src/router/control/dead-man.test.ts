import { afterEach, beforeEach, describe, expect, it, vi } from "vitest"
import { until } from "../../testing/wait.ts"
import { fetchFrom, named, pool, routeTo, TestRouter } from "../router.fixture.ts"

// Only the clock is fake: sockets and the router's periodic check still use real timers.
beforeEach(() => void vi.useFakeTimers({ toFake: ["performance"] }))
afterEach(() => void vi.useRealTimers())

async function canaryAt(weight: number, deadMan: number | undefined, routers?: readonly string[]) {
  const [stable, canary] = [await named("stable"), await named("canary")]
  const router = await TestRouter.open({}, { deadMan })
  const push = () =>
    router.route(
      routeTo([pool("r7", weight, canary), pool("r6", 100 - weight, stable)], { stable: "r6", routers }),
    )
  await push()
  const address = await router.address()
  const seen = async () => {
    const bodies = new Set<string>()
    for (let n = 0; n < 20; n++) bodies.add((await fetchFrom(address)).body)
    return [...bodies].sort().join(" ")
  }
  return { router, push, seen }
}

describe("the dead-man switch", () => {
  it("removes canary traffic when the control plane is silent, and restores it on contact", async () => {
    const { router, seen } = await canaryAt(50, 1_000)
    expect(await seen()).toBe("canary stable")
    vi.advanceTimersByTime(1_000)
    await until("the switch", async () => (await seen()) === "stable")
    expect(router.log.some((line) => line.startsWith("lost contact with the control plane"))).toBe(true)
    await router.state()
    await until("the canary", async () => (await seen()) === "canary stable")
  })

  it("restores the canary of a shared route only with a new table", async () => {
    const { router, push, seen } = await canaryAt(50, 1_000, ["a", "b"])
    vi.advanceTimersByTime(1_000)
    await until("the switch", async () => (await seen()) === "stable")
    await router.state()
    expect(await seen()).toBe("stable")
    await push()
    expect(await seen()).toBe("canary stable")
  })

  it("also triggers after a restart without a control plane", async () => {
    const { router, seen } = await canaryAt(50, 1_000)
    await router.kill()
    await router.start()
    vi.advanceTimersByTime(1_000)
    await until("the switch", async () => (await seen()) === "stable")
  })

  it("does not trigger while polled or when disabled", async () => {
    const watched = await canaryAt(50, 1_000)
    const free = await canaryAt(50, undefined)
    const forgotten = await canaryAt(50, 1_000)
    for (let i = 0; i < 5; i++) {
      vi.advanceTimersByTime(900)
      await watched.router.stats()
    }
    await until("the switch", async () => (await forgotten.seen()) === "stable")
    expect(await watched.seen()).toBe("canary stable")
    expect(await free.seen()).toBe("canary stable")
  })
})
