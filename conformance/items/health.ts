import { setTimeout as sleep } from "node:timers/promises"
import type { CheckContext, Item, PoolSetup, Site } from "../product.ts"
import { Backend, respond } from "../support/backend.ts"
import { sendAll, sendTimes } from "../support/load.ts"
import { freePort } from "../support/program.ts"
import { becomes, must, soon } from "../support/waiting.ts"
import { poolOf } from "./control.ts"

const checks = { path: "/health", interval: 200, timeout: 200, rise: 2, fall: 3 } as const

type Checked = {
  readonly backend: Backend
  /** Its response to health checks. */
  health: "well" | "ill" | "nothing"
  /** The times of its health checks. */
  readonly checks: number[]
  /** Requests of users. */
  readonly users: () => number
}

/** A backend that always responds to users, and health checks as `health` demands. */
async function checked(context: CheckContext, name: string, health: Checked["health"]): Promise<Checked> {
  const backend = await Backend.open(context.cleanup, name)
  const usual = backend.onRequest
  const users = () => backend.requests.filter((seen) => seen.target !== "/health").length
  const one: Checked = { backend, health, checks: [], users }
  backend.onRequest = (seen) => {
    if (seen.target !== "/health") {
      usual(seen)
      return
    }
    one.checks.push(performance.now())
    if (one.health === "well") respond(seen, "", "Connection: close\r\n")
    else if (one.health === "ill") respond(seen, "", "Connection: close\r\n", "503 Service Unavailable")
  }
  return one
}

/** Whether users currently reach the backend. */
async function isServing(context: CheckContext, site: Site, one: Checked): Promise<boolean> {
  const before = one.users()
  await sendTimes(site, context.cleanup, 12)
  return one.users() > before
}

/** Items on unhealthy instances and their effect on users. */
export const health: readonly Item[] = [
  {
    id: "50",
    title: "active health checks: thresholds, timeout, jitter, and no traffic before the first pass",
    async check(context) {
      const well = await checked(context, "well", "well")
      const other = await checked(context, "other", "ill")
      const site = await context.open({
        pools: [poolOf("all", 100, well.backend, other.backend)],
        health: checks,
      })
      must(!(await isServing(context, site, other)), "users reached an instance before its first pass")
      await soon("a check of it", () => other.checks.length >= 2)
      must(!(await isServing(context, site, other)), "users reached an instance that never passed")
      other.health = "well"
      await soon("users on it", () => isServing(context, site, other))
      other.health = "ill"
      const at = other.checks.length
      await soon("one bad check", () => other.checks.length > at)
      other.health = "well"
      await soon("two more checks", () => other.checks.length > at + 2)
      must(await isServing(context, site, other), "one bad check took it out, though fall is 3")
      other.health = "nothing"
      await soon(
        "a hanging check to count as a bad one",
        async () => !(await isServing(context, site, other)),
      )
      await sleep(50)
      const out = other.checks.length
      other.health = "well"
      await soon("users on it again", () => isServing(context, site, other))
      must(other.checks.length - out >= 2, "it came back before it had passed twice")
      await soon("more checks", () => well.checks.length >= 12)
      const gaps = well.checks.slice(1).map((time, index) => time - (well.checks[index] ?? 0))
      must(Math.max(...gaps) - Math.min(...gaps) > 8, "all checks come at the same distance: no jitter")
    },
  },
  {
    id: "51",
    title:
      "passive health checks eject at most one of three instances after 5 errors, for increasing periods",
    async check(context) {
      const time = 2_000
      const ejection = { after: 5, time }
      const backends = await Promise.all(["a", "b", "c"].map((name) => Backend.open(context.cleanup, name)))
      const [a, b, c] = backends
      must(a !== undefined && b !== undefined && c !== undefined, "three backends")
      const bad = (backend: Backend) => {
        backend.onRequest = (seen) => respond(seen, "bad", "", "500 Internal Server Error")
      }
      bad(a)
      const site = await context.open({ pools: [poolOf("all", 100, a, b, c)], ejection })
      const reaches = (count: number) =>
        soon(`${count} bad answers`, async () => {
          await sendTimes(site, context.cleanup, 2, 1)
          return a.requests.length >= count
        })
      /** The backend got five more requests than `before`, and now gets none. */
      const ejected = async (before: number) => {
        await reaches(before + 5)
        const at = performance.now()
        while (performance.now() - at < time * 0.4) await sendTimes(site, context.cleanup, 6, 1)
        must(a.requests.length <= before + 6, `ejected only after ${a.requests.length - before} bad answers`)
        return at
      }
      const first = await ejected(0)
      const count = a.requests.length
      await reaches(count + 1)
      const once = performance.now() - first
      must(once > time * 0.6, `tried again after ${Math.round(once)} ms`)
      const second = await ejected(count)
      const before = a.requests.length
      while (performance.now() - second < time * 1.5) await sendTimes(site, context.cleanup, 6)
      must(a.requests.length === before, "the second time was no longer than the first")
      bad(b)
      const late = await context.open({ pools: [poolOf("all", 100, a, b, c)], ejection })
      await sendTimes(late, context.cleanup, 40, 1)
      const [beforeA, beforeB] = [a.requests.length, b.requests.length]
      await sendTimes(late, context.cleanup, 20, 1)
      const checked = [a.requests.length > beforeA, b.requests.length > beforeB].filter((one) => one).length
      must(checked === 1, checked === 0 ? "two of three were ejected at once" : "none was ejected")
      const dead: PoolSetup = {
        name: "all",
        weight: 100,
        instances: [
          { id: "c", address: c.address },
          { id: "dead", address: `127.0.0.1:${await freePort()}` },
        ],
      }
      const half = await context.open({ pools: [dead], ejection })
      const responses = await sendTimes(half, context.cleanup, 60)
      const failed = responses.filter((one) => one.status !== 200).length
      must(failed === 0, `${failed} of 60 requests failed for an instance that takes no connections`)
    },
  },
  {
    id: "52",
    title: "panic mode uses all instances and never sends stable traffic to the canary",
    async check(context) {
      const stable = await Promise.all([0, 1, 2, 3].map((at) => checked(context, `stable-${at}`, "well")))
      const canary = await checked(context, "canary", "well")
      const pools = [
        poolOf("stable", 80, ...stable.map((one) => one.backend)),
        poolOf("canary", 20, canary.backend),
      ]
      const site = await context.open({ pools, sticky: true, health: checks })
      await soon("all to serve", async () => {
        const serving = await Promise.all([...stable, canary].map((one) => isServing(context, site, one)))
        return serving.filter((one) => one).length >= 4
      })
      const users = Array.from({ length: 100 }, (_, at) => ({ fields: [`Cookie: user=user-${at}`] }))
      const sendAsUsers = () => sendAll(site, context.cleanup, users)
      await soon("a settled split", async () => (await sendAsUsers()).some((one) => one.body === "canary"))
      const before = await sendAsUsers()
      for (const ill of [3, 4]) {
        for (const one of stable.slice(0, ill)) one.health = "ill"
        const at = stable[0]?.checks.length ?? 0
        await soon("the checks to fail", () => (stable[0]?.checks.length ?? 0) >= at + 5)
        const counts = stable.map((one) => one.users())
        const after = await sendAsUsers()
        must(
          after.every((one) => one.status === 200),
          `requests failed with ${ill} of 4 ill`,
        )
        const isMoved = after.some((one, user) => before[user]?.body !== "canary" && one.body === "canary")
        must(!isMoved, `with ${ill} of 4 ill a stable user was sent to the canary`)
        const isUsed = stable.map((one, index) => one.users() > (counts[index] ?? 0))
        must(
          isUsed.every((checked) => checked),
          `with ${ill} of 4 ill only ${isUsed.filter((one) => one).length} are asked`,
        )
      }
    },
  },
  {
    id: "53",
    title: "an empty or unhealthy canary falls back to the stable pool, which is reported",
    async check(context) {
      const stable = await checked(context, "stable", "well")
      const canary = await checked(context, "canary", "well")
      const pools = [poolOf("stable", 80, stable.backend), poolOf("canary", 20, canary.backend)]
      const site = await context.open({ pools, health: checks })
      await soon("the canary to serve", () => isServing(context, site, canary))
      const before = await site.metrics()
      await canary.backend.close()
      await soon("all to be answered", async () =>
        (await sendTimes(site, context.cleanup, 30)).every((one) => one.status === 200),
      )
      const count = stable.users()
      const wasChecked = await sendTimes(site, context.cleanup, 100)
      must(
        wasChecked.every((one) => one.status === 200 && one.body === "stable"),
        "users of an ill canary were not answered by stable",
      )
      must(stable.users() - count === 100, "stable did not answer all")
      const reports = await becomes(async () => {
        await sendTimes(site, context.cleanup, 10)
        return isReported(before, await site.metrics())
      }, 5_000)
      must(reports, "nothing tells that the canary's users went elsewhere")
      const empty = await context.open({
        pools: [poolOf("stable", 80, stable.backend), poolOf("canary", 20)],
      })
      const fallen = await sendTimes(empty, context.cleanup, 100)
      must(
        fallen.every((one) => one.status === 200),
        "users of an empty canary were not answered",
      )
    },
  },
]

/**
 * Whether the metrics show more than growing counters: that the canary is down, or that its users were sent
 * elsewhere.
 */
function isReported(before: string, after: string): boolean {
  const responses = (text: string) => text.includes("DOWN") || /"fellBack":\{"canary":[1-9]/.test(text)
  return !responses(before) && responses(after)
}
