import type { SparseHistogram } from "../../protocol/router.ts"

export type Labels = Readonly<Record<string, string>>

/** `upTo`: the values up to each edge, smaller ones included. */
type Buckets = {
  readonly upTo: readonly (readonly [edge: number, count: number])[]
  readonly count: number
  readonly sum: number
}

/** Text in the format of Prometheus; groups lines of the same metric, in whatever order they were added. */
export class Exposition {
  readonly #lines = new Map<string, string[]>()

  /** Declares a metric, so that its name and type are there before its first value. */
  family(name: string, type: "counter" | "gauge" | "histogram", help?: string): string[] {
    const known = this.#lines.get(name)
    if (known) return known
    const fresh = [...(help === undefined ? [] : [`# HELP ${name} ${help}`]), `# TYPE ${name} ${type}`]
    this.#lines.set(name, fresh)
    return fresh
  }

  add(name: string, type: "counter" | "gauge", labels: Labels, value: number): void {
    this.family(name, type).push(`${name}${written(labels)} ${value}`)
  }

  /** `edges`: upper bounds in seconds. A bucket counts only once it lies completely below the bound. */
  addHistogram(name: string, labels: Labels, histogram: SparseHistogram, edges: readonly number[]): void {
    const upTo = (edge: number) =>
      histogram.reduce(
        (all, [bucket, count]) => (2 ** ((bucket + 1) / 32) / 1_000 <= edge ? all + count : all),
        0,
      )
    this.addBuckets(name, labels, {
      upTo: edges.map((edge) => [edge, upTo(edge)]),
      count: histogram.reduce((all, [, count]) => all + count, 0),
      sum: histogram.reduce((all, [bucket, count]) => all + count * (2 ** ((bucket + 0.5) / 32) / 1_000), 0),
    })
  }

  addBuckets(name: string, labels: Labels, { upTo, count, sum }: Buckets): void {
    const lines = this.family(name, "histogram")
    for (const [edge, below] of [...upTo, ["+Inf", count] as const])
      lines.push(`${name}_bucket${written({ ...labels, le: String(edge) })} ${below}`)
    lines.push(`${name}_sum${written(labels)} ${sum}`, `${name}_count${written(labels)} ${count}`)
  }

  toString(): string {
    return [...this.#lines.values()].map((lines) => `${lines.join("\n")}\n`).join("")
  }
}

function written(labels: Labels): string {
  const all = Object.entries(labels).map(
    ([name, value]) =>
      `${name}="${value.replace(/["\\\n]/g, (sign) => (sign === "\n" ? "\\n" : `\\${sign}`))}"`,
  )
  return all.length > 0 ? `{${all.join(",")}}` : ""
}
