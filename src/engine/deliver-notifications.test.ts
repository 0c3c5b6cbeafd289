import { describe, expect, it } from "vitest"
import type { OutboxRow } from "../ports/journal.ts"
import { DeliveryRejected, type OutboundNotification } from "../ports/notifier.ts"
import { deliverNotifications } from "./deliver-notifications.ts"
import { type Dependencies, defaultPace } from "./dependencies.ts"

const hour = 3_600_000

/** Simulates days of notification delivery and records each attempt's time. */
async function days(
  receivers: readonly string[],
  respond: (notice: OutboundNotification, at: number) => Promise<void> | void,
) {
  const stop = new AbortController()
  const tries: { readonly id: string; readonly at: number }[] = []
  const log: string[] = []
  const rows = receivers.map((to, i) => ({
    id: i,
    attempts: 0,
    dueAt: 0 as number | undefined,
    notice: { to, id: `n${i}`, at: 0, app: "papi", type: "locked", text: "", data: null },
  }))
  let now = 0
  const row = (id: number) => rows.find((one) => one.id === id)
  const parts = {
    owner: "a",
    pace: defaultPace,
    log: { warn: (_: object, message: string) => log.push(message) },
    leases: { acquire: async () => ({ key: "outbox", epoch: 1 }) },
    clock: {
      now: () => now,
      sleep: async () => {
        now = Math.min(...rows.map(({ dueAt }) => Math.max(dueAt ?? Number.POSITIVE_INFINITY, now)))
        if (now === Number.POSITIVE_INFINITY) stop.abort()
      },
    },
    journal: {
      outbox: async (at: number): Promise<readonly OutboxRow[]> =>
        rows.filter(({ dueAt }) => dueAt !== undefined && dueAt <= at).map((one) => ({ ...one })),
      outboxDone: async (id: number) => {
        rows.splice(
          rows.findIndex((one) => one.id === id),
          1,
        )
      },
      outboxFailed: async (id: number, _error: string, retryAt: number | undefined) => {
        Object.assign(row(id) ?? {}, { dueAt: retryAt, attempts: (row(id)?.attempts ?? 0) + 1 })
      },
    },
    notifier: {
      send: async (notice: OutboundNotification) => {
        tries.push({ id: notice.id, at: now })
        await respond(notice, now)
      },
    },
  }
  await deliverNotifications(parts as unknown as Dependencies, stop.signal)
  return { tries, left: rows.length, log }
}

const down = () => {
  throw new Error("the webhook at a.example answered 503")
}

describe("a notification", () => {
  it("is retried with backoff for days, under the same ID", async () => {
    const { tries, left, log } = await days(["a"], down)
    const gaps = tries.slice(1).map(({ at }, i) => at - (tries[i]?.at ?? 0))
    expect(gaps[0]).toBeLessThanOrEqual(5_000)
    expect(gaps.every((gap, i) => i === 0 || gap > (gaps[i - 1] ?? 0) / 2)).toBe(true)
    expect(tries.at(-1)?.at).toBeGreaterThan(36 * hour)
    expect(new Set(tries.map(({ id }) => id))).toEqual(new Set(["n0"]))
    expect(left).toBe(1)
    expect(log).toEqual(["notification dropped: the webhook at a.example answered 503"])
  })

  it("arrives when its receiver is back after a weekend", async () => {
    const { left } = await days(["a"], (_, at) => (at < 30 * hour ? down() : undefined))
    expect(left).toBe(0)
  })

  it("is dropped after a permanent rejection, and honours a requested delay", async () => {
    const gone = await days(["a"], () => {
      throw new DeliveryRejected("the webhook at a.example answered 410", "never")
    })
    expect(gone.tries).toHaveLength(1)
    const busy = await days(["a"], (_, at) => {
      if (at === 0) throw new DeliveryRejected("the webhook at a.example answered 429", 2 * hour)
    })
    expect(busy.tries.map(({ at }) => at)).toEqual([0, 2 * hour])
  })

  it("does not wait for those of another receiver, which is down", async () => {
    const { tries, left } = await days(["a", "a", "b"], ({ to }) => (to === "a" ? down() : undefined))
    expect(tries.filter(({ at }) => at === 0).map(({ id }) => id)).toEqual(["n0", "n2"])
    expect(left).toBe(2)
  })
})
