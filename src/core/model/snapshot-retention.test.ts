import { expect, it } from "vitest"
import type { Snapshot } from "./migration-trial.ts"
import { surplusSnapshots } from "./snapshot-retention.ts"

/** The times of the snapshots that are left after each was added in turn. A snapshot with content is untried. */
function kept(count: number, ...taken: readonly (readonly [takenAt: number, content?: string])[]): number[] {
  let all: Snapshot[] = []
  for (const [takenAt, untriedContent] of taken) {
    all = [{ takenAt, untriedContent } as Snapshot, ...all]
    const surplus = surplusSnapshots(all, count)
    all = all.filter((one) => !surplus.includes(one))
  }
  return all.map(({ takenAt }) => takenAt).reverse()
}

it("keeps the newest snapshots from before a change, however many untried commands follow", () => {
  expect(kept(2, [1], [2], [3], [4, "a"], [5, "b"], [6, "c"])).toEqual([2, 3, 4, 6])
})

it("keeps one of the untried snapshots with the same content", () => {
  expect(kept(3, [1, "empty"], [2, "full"], [3, "wiped"], [4, "wiped"], [5, "wiped"])).toEqual([1, 2, 5])
})

it("thins a burst of untried snapshots, and keeps the one that began it", () => {
  const burst = [1_000, 1_010, 1_020, 1_030, 1_040, 1_050].map((at) => [at, String(at)] as const)
  expect(kept(3, [0, "old"], ...burst)).toEqual([0, 1_000, 1_050])
})
