import type { Counts } from "./signals.ts"

/** Adds counts by key, and keeps the `limit` largest sums. */
export function largestCounts(all: readonly Counts[], limit: number): Counts {
  const sums = new Map<string, number>()
  for (const counts of all)
    for (const [key, count] of Object.entries(counts)) sums.set(key, (sums.get(key) ?? 0) + count)
  return Object.fromEntries([...sums].sort(([, a], [, b]) => b - a).slice(0, limit))
}

export const sumOf = <T>(items: readonly T[], read: (item: T) => number): number =>
  items.reduce((sum, item) => sum + read(item), 0)

export function plusCounts(a: Counts, b: Counts): Counts {
  const sum = { ...a }
  for (const [key, count] of Object.entries(b)) sum[key] = (sum[key] ?? 0) + count
  return sum
}
