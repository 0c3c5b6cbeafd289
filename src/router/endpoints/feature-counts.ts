/** The counts of one endpoint on one pool. */
export type FeatureCounts = Record<string, number>

export function increment(counts: FeatureCounts, feature: string): void {
  counts[feature] = (counts[feature] ?? 0) + 1
}
