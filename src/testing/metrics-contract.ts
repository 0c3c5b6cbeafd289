import { afterEach, beforeEach, describe, expect, it } from "vitest"
import type { InstanceId } from "../core/model/ids.ts"
import type { Observation } from "../core/model/measurement.ts"
import type { MetricPolicy, MetricSourcePolicy } from "../core/model/policy.ts"
import type { Instant } from "../core/model/time.ts"
import { type MetricsSource, NoData } from "../ports/metrics.ts"
import { metricOf } from "./metric.ts"

/** An instance's counters and its gauge. */
export type Counted = {
  readonly requests: number
  readonly bad: number
  readonly signups: number
  /** The number of completed requests, each of which took `latencyMs`. */
  readonly responded: number
  readonly queue: number
}

/** The latency of every request in the suite; buckets must put it between these bounds. */
export const latencyMs = 40
export const latencyBounds = [25, 50] as const

/** An instance's counts at one time: since its process began, and since the previous time. */
export type Shown = { readonly total: Counted; readonly since: Counted }

/** Faults of an external system, by their rows in docs/analysis/metrics.md. */
export const faults = [
  "timeout",
  "500",
  "HTML",
  "NaN",
  "empty",
  "40 MB",
  "stale",
  "future",
  "wrong labels",
] as const
export type SourceFault = (typeof faults)[number]

export type MetricsSourceUnderTest = {
  readonly source: MetricsSource
  /** A query for each kind that the source supports. Every request must end within a few seconds. */
  readonly metrics: Readonly<Partial<Record<MetricPolicy["kind"], MetricSourcePolicy>>>
  readonly addresses: Readonly<Record<InstanceId, string>>
  /** Sets the content of the external system; `fault`: its fault. */
  readonly show: (
    at: Instant,
    instances: Readonly<Record<InstanceId, Shown>>,
    fault: SourceFault | undefined,
  ) => void
  /** The guide's promise for each fault: an error of the source, or no data of these instances. */
  readonly promised: Readonly<Record<SourceFault, "error" | "no data">>
  readonly close: () => Promise<void>
}

const start = 1_700_000_000_000
const interval = 5_000
const nothing: Counted = { requests: 0, bad: 0, signups: 0, responded: 0, queue: 0 }
const plus = (a: Counted, b: Counted): Counted => ({
  requests: a.requests + b.requests,
  bad: a.bad + b.bad,
  signups: a.signups + b.signups,
  responded: a.responded + b.responded,
  queue: b.queue,
})
const busy = (n: number): Counted => ({
  requests: 10 * n,
  bad: n,
  signups: 3 * n,
  responded: 10 * n,
  queue: n,
})

/** The rules of every source of metrics: it returns data, no data or an error, never an assumed zero. */
export function metricsSourceContract(name: string, open: () => Promise<MetricsSourceUnderTest>): void {
  describe(`${name} keeps the promises of a metrics source`, () => {
    let under: MetricsSourceUnderTest
    let at = start
    let totals: Record<InstanceId, Counted> = {}
    beforeEach(async () => {
      under = await open()
      at = start
      totals = {}
    })
    afterEach(() => under.close())

    const kinds = () => Object.keys(under.metrics) as MetricPolicy["kind"][]

    /** Simulates five seconds with these requests. A new process starts its counters at zero. */
    const pass = (
      happened: Readonly<Record<InstanceId, Counted>>,
      more: { readonly fault?: SourceFault; readonly restarted?: boolean } = {},
    ): void => {
      at += interval
      const shown = Object.entries(happened).map(([id, since]): [InstanceId, Shown] => {
        const total = plus(more.restarted ? nothing : (totals[id] ?? nothing), since)
        totals[id] = total
        return [id, { total, since }]
      })
      under.show(at, Object.fromEntries(shown), more.fault)
    }

    const query = (kind: MetricPolicy["kind"], instances: readonly InstanceId[], signal = never) => {
      const source = under.metrics[kind]
      if (!source) throw new Error(`${name} does not measure ${kind}`)
      return under.source.observe(
        {
          app: "papi",
          metric: metricOf(`its_${kind.replaceAll("-", "_")}`, kind, { source, tolerateRatio: 0.2 }),
          cohort: { route: "papi/prod", pool: poolOf(instances), mirrored: false, instances },
          addresses: under.addresses,
          from: at - interval,
          to: at,
        },
        signal,
      )
    }
    const queryAll = async (instances: readonly InstanceId[]) =>
      Promise.all(kinds().map(async (kind) => [kind, await query(kind, instances)] as const))

    /** Undefined or an error, neither of which can be evidence. */
    const expectNoData = async (
      pending: Promise<Observation | undefined>,
      what: string,
    ): Promise<"error" | "no data" | "no reason"> => {
      let outcome: "error" | "no data" | "no reason" = "no reason"
      const seen = await pending.catch((error: unknown) => {
        outcome = error instanceof NoData ? "no data" : "error"
        const message = error instanceof Error ? error.message : ""
        expect(message, `${what}: a sentence`).toMatch(/^\S[^\n]{10,500}$/)
        return undefined
      })
      expect(seen, what).toBeUndefined()
      return outcome
    }

    const expectSeen = (
      seen: readonly (readonly [MetricPolicy["kind"], Observation | undefined])[],
      happened: readonly Counted[],
      seconds = interval / 1_000,
    ): void => {
      const all = happened.reduce(plus, nothing)
      for (const [kind, found] of seen) {
        switch (kind) {
          case "gauge":
            expect(found).toMatchObject({ kind, values: expect.any(Array) })
            expect(found?.kind === "gauge" && found.values.toSorted((a, b) => a - b)).toEqual(
              happened.map(({ queue }) => queue).sort((a, b) => a - b),
            )
            break
          case "error-proportion":
            expect(found).toMatchObject({ kind: "proportion", total: all.requests, bad: all.bad })
            break
          case "events":
            expect(found).toEqual({
              kind: "events",
              events: all.signups,
              exposure: happened.length * seconds,
            })
            break
          case "latency-quantile": {
            if (found?.kind !== "histogram") throw new Error(`${JSON.stringify(found)} is no histogram`)
            expect(found.buckets.reduce((sum, [, count]) => sum + count, 0)).toBe(all.responded)
            for (const [bucket] of found.buckets) {
              expect(2 ** (bucket / 32)).toBeGreaterThanOrEqual(latencyBounds[0] * 0.97)
              expect(2 ** ((bucket + 1) / 32)).toBeLessThanOrEqual(latencyBounds[1] * 1.03)
            }
          }
        }
      }
    }

    it("measures something at all", () => {
      expect(kinds().length).toBeGreaterThan(0)
    })

    it("reports each cohort's own data since the last query", async () => {
      for (const n of [1, 2, 3]) {
        pass({ "papi-r7-1": busy(n), "papi-r7-2": busy(n + 1), "papi-r70-1": busy(100) })
        const canary = await queryAll(["papi-r7-1", "papi-r7-2"]).catch(() => undefined)
        const baseline = await queryAll(["papi-r70-1"]).catch(() => undefined)
        if (n === 1) continue
        expectSeen(canary ?? [], [busy(n), busy(n + 1)])
        expectSeen(baseline ?? [], [busy(100)])
      }
    })

    it("reports per-instance data, even for one instance, except for events", async () => {
      const happened = { "papi-r7-1": busy(2), "papi-r7-2": busy(5) }
      pass(happened)
      await queryAll(["papi-r7-1", "papi-r7-2"]).catch(() => undefined)
      pass(happened)
      for (const kind of kinds()) {
        const seen = await query(kind, ["papi-r7-1", "papi-r7-2"])
        const shares = seen && "instances" in seen ? seen.instances : undefined
        if (kind === "events") {
          expect(shares).toBeUndefined()
          continue
        }
        expect(shares?.map(({ id }) => id).sort(), kind).toEqual(["papi-r7-1", "papi-r7-2"])
        const of = (id: InstanceId) => shares?.find((share) => share.id === id)
        expect(of("papi-r7-2")?.n, kind).toBe(
          kind === "gauge" ? 1 : kind === "error-proportion" ? busy(5).requests : busy(5).responded,
        )
        if (kind === "gauge") expect(of("papi-r7-1")?.sum).toBeCloseTo(Math.log(busy(2).queue))
        if (kind === "error-proportion") expect(of("papi-r7-1")?.sum).toBe(busy(2).bad)
      }
      pass(happened)
      for (const kind of kinds())
        if (kind !== "events")
          expect(await query(kind, ["papi-r7-1"]), kind).toMatchObject({ instances: [{ id: "papi-r7-1" }] })
    })

    it("sees the first bad request of all, where a series is born with it", async () => {
      const fine = { ...busy(4), bad: 0 }
      for (const happened of [fine, fine, busy(4)]) {
        pass({ "papi-r7-1": happened })
        await queryAll(["papi-r7-1"]).catch(() => undefined)
      }
      pass({ "papi-r7-1": fine })
      pass({ "papi-r7-1": { ...fine, bad: 1 } })
      if (under.metrics["error-proportion"])
        expect(await query("error-proportion", ["papi-r7-1"])).toMatchObject({ kind: "proportion", bad: 1 })
    })

    it("counts correctly across counter resets", async () => {
      pass({ "papi-r7-1": busy(50) })
      await queryAll(["papi-r7-1"]).catch(() => undefined)
      pass({ "papi-r7-1": busy(50) })
      await queryAll(["papi-r7-1"])
      pass({ "papi-r7-1": busy(2) }, { restarted: true })
      for (const kind of kinds()) {
        // The increase of such a counter is unknown, so a source of counters has no data once.
        const seen = await query(kind, ["papi-r7-1"]).catch(() => undefined)
        if (seen) expectSeen([[kind, seen]], [busy(2)])
      }
      pass({ "papi-r7-1": busy(3) })
      expectSeen(await queryAll(["papi-r7-1"]), [busy(3)])
    })

    it("sees a cohort that is quiet as quiet: a zero that was measured", async () => {
      pass({ "papi-r7-1": busy(1) })
      await queryAll(["papi-r7-1"]).catch(() => undefined)
      pass({ "papi-r7-1": { ...nothing, queue: 1 } })
      const seen = await queryAll(["papi-r7-1"])
      for (const [kind, found] of seen) if (kind === "events") expect(found).toMatchObject({ events: 0 })
    })

    it("reports no data for an empty cohort or an unknown instance", async () => {
      pass({ "papi-r7-1": busy(1) })
      pass({ "papi-r7-1": busy(1) })
      for (const kind of kinds()) {
        await expectNoData(query(kind, []), `${kind} of nobody`)
        await expectNoData(query(kind, ["papi-r9-1"]), `${kind} of a stranger`)
      }
    })

    it("reports the remaining instances if one is gone", async () => {
      const both = ["papi-r7-1", "papi-r7-2"]
      pass({ "papi-r7-1": busy(1), "papi-r7-2": busy(2) })
      await queryAll(both).catch(() => undefined)
      pass({ "papi-r7-1": busy(3) })
      for (const kind of ["gauge", "error-proportion"] as const)
        if (under.metrics[kind]) expectSeen([[kind, await query(kind, both)]], [busy(3)])
    })

    for (const fault of faults) {
      it(`reports no data instead of zero, and then recovers: ${fault}`, async () => {
        const seen: Readonly<Record<InstanceId, Counted>> = { "papi-r7-1": busy(5) }
        pass(seen)
        await queryAll(["papi-r7-1"]).catch(() => undefined)
        pass(seen)
        expectSeen(await queryAll(["papi-r7-1"]), [busy(5)])
        pass(seen, { fault })
        const outcomes = await Promise.all(
          kinds().map((kind) => expectNoData(query(kind, ["papi-r7-1"]), `${kind} with ${fault}`)),
        )
        expect(new Set(outcomes), "as promised").toEqual(new Set([under.promised[fault]]))
        pass(seen)
        await queryAll(["papi-r7-1"]).catch(() => undefined)
        pass(seen)
        expectSeen(await queryAll(["papi-r7-1"]), [busy(5)])
      })
    }

    it("stops when aborted", async () => {
      pass({ "papi-r7-1": busy(1) }, { fault: "timeout" })
      for (const kind of kinds())
        await expectNoData(query(kind, ["papi-r7-1"], AbortSignal.abort()), `${kind} when asked to stop`)
    })
  })
}

const never = new AbortController().signal
const poolOf = ([first = "papi-r0-1"]: readonly InstanceId[]): string => first.split("-")[1] ?? "r0"
