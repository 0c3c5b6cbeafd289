import type { RouteTable } from "../../protocol/route-table.ts"

/** When to close the streams of instances that have lost their weight, so that their clients reconnect. */
export class StreamDeadlines {
  /** The route and the drain time of each instance that has weight. */
  #serving = new Map<string, { readonly route: string; readonly drain: number }>()
  readonly #deadlines = new Map<string, number>()

  apply(tables: readonly RouteTable[], now: number): void {
    const before = this.#serving
    this.#serving = new Map()
    for (const { route, pools, drainStreams, maintenance } of tables) {
      if (drainStreams === undefined || maintenance !== undefined) continue
      for (const { id } of pools.flatMap(({ weight, instances }) => (weight > 0 ? instances : []))) {
        this.#serving.set(id, { route, drain: drainStreams })
        this.#deadlines.delete(id)
      }
    }
    // The table that takes the traffic away may shorten the time, as for a pause.
    const drains = new Map(tables.map(({ route, drainStreams }) => [route, drainStreams]))
    for (const [id, { route, drain }] of before)
      if (!this.#serving.has(id)) this.#deadlines.set(id, now + Math.min(drain, drains.get(route) ?? drain))
  }

  /** Each instance is due once: an open tab that reconnects to its own release stays there. */
  takeDue(now: number): readonly string[] {
    const due = [...this.#deadlines].flatMap(([id, deadline]) => (now > deadline ? [id] : []))
    for (const id of due) this.#deadlines.delete(id)
    return due
  }
}
