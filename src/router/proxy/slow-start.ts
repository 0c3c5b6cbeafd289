import type { PoolTable, RouteTable } from "../../protocol/route-table.ts"

/** The fraction of its usual traffic with which a canary or an instance begins. */
const initialFraction = 0.1

const longAgo = Number.NEGATIVE_INFINITY

/** Ramps up the traffic of a route's canary and of its new instances, so that a cold one is not flooded. */
export class SlowStart {
  /** By instance: when it first had a weight. Undefined before the first table. */
  #startedAt: ReadonlyMap<string, number> | undefined
  /** A canary ramps up once, within its warm-up. A second ramp would look like a wrong traffic split. */
  #canary: { readonly pool: string; readonly startedAt: number } | undefined
  #durationMs = 0
  #endsAt = longAgo

  /** The first table counts as warm, because the router may have restarted beside its instances. */
  apply({ pools, stable, slowStart = 0 }: RouteTable, now: number): void {
    const known = this.#startedAt
    const start = known ? now : longAgo
    const startedAt = new Map<string, number>()
    for (const { pool, weight, instances } of pools) {
      if (pool !== stable && weight > 0 && pool !== this.#canary?.pool)
        this.#canary = { pool, startedAt: start }
      for (const { id } of instances)
        if (weight > 0 || known?.has(id)) startedAt.set(id, known?.get(id) ?? start)
    }
    this.#startedAt = startedAt
    this.#durationMs = slowStart
    this.#endsAt = slowStart > 0 ? Math.max(longAgo, ...startedAt.values()) + slowStart : longAgo
  }

  /** Whether any instance is still ramping up. */
  isActive(now: number): boolean {
    return now < this.#endsAt
  }

  /** The pools with the weight that the canary can take by now. */
  ramp<P extends PoolTable>(pools: readonly P[], now: number): readonly P[] {
    const canary = this.#canary
    return pools.map((pool) =>
      pool.pool === canary?.pool
        ? { ...pool, weight: pool.weight * this.#fraction(canary.startedAt, now) }
        : pool,
    )
  }

  /** The fraction of its usual traffic that an instance should get within its pool, up to 1. */
  fractionOf(instance: string, now: number): number {
    return this.#fraction(this.#startedAt?.get(instance) ?? longAgo, now)
  }

  #fraction(startedAt: number, now: number): number {
    return Math.min(1, Math.max(initialFraction, (now - startedAt) / this.#durationMs))
  }
}
