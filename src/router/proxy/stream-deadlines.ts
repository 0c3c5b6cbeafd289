import type { RouteTable } from "../../protocol/route-table.ts"

/** When to close the streams of instances that have lost their weight, so that their clients reconnect. */
export class StreamDeadlines {
  /** The drain time of each instance that has weight. */
  #serving = new Map<string, number>()
  readonly #deadlines = new Map<string, number>()

  apply(tables: readonly RouteTable[], now: number): void {
    const before = this.#serving
    this.#serving = new Map()
    for (const { pools, drainStreams, maintenance } of tables) {
      if (drainStreams === undefined || maintenance !== undefined) continue
      for (const { id } of pools.flatMap(({ weight, instances }) => (weight > 0 ? instances : []))) {
        this.#serving.set(id, drainStreams)
        this.#deadlines.delete(id)
      }
    }
    for (const [id, drain] of before) if (!this.#serving.has(id)) this.#deadlines.set(id, now + drain)
  }

  /** Each instance is due once: an open tab that reconnects to its own release stays there. */
  takeDue(now: number): readonly string[] {
    const due = [...this.#deadlines].flatMap(([id, deadline]) => (now > deadline ? [id] : []))
    for (const id of due) this.#deadlines.delete(id)
    return due
  }
}
