import { hash } from "node:crypto"
import type { Evidence, Interval } from "../../src/ports/evidence.ts"

/** Evidence in memory, for a single writer. With SQLite, storing it would cost more than judging it. */
export function memoryEvidence(): Evidence {
  const intervals: { readonly rollout: number; readonly stage: string; readonly json: string }[] = []
  const bundles = new Map<string, unknown>()
  return {
    async addInterval(_by, rollout, interval) {
      intervals.push({ rollout, stage: interval.stage, json: JSON.stringify(interval) })
      return "kept"
    },
    intervals: async (_app, rollout, stage) =>
      intervals
        .filter((stored) => stored.rollout === rollout && stored.stage === (stage ?? stored.stage))
        .map(({ json }) => JSON.parse(json) as Interval),
    async put(_by, bundle) {
      const key = hash("sha256", String(bundles.size))
      bundles.set(key, bundle)
      return { hash: key }
    },
    get: async (key) => bundles.get(key),
  }
}
