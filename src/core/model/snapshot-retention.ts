import type { Snapshot } from "./migration-trial.ts"

/**
 * The snapshots of a region to remove; `all` has the newest first. Snapshots of untried commands may precede no
 * change, so they are counted apart, and are not removed by age: the first of a series may be the only useful one.
 */
export function surplusSnapshots(all: readonly Snapshot[], count: number): readonly Snapshot[] {
  const tried = all.filter(({ untriedContent }) => untriedContent === undefined)
  const untried = all.filter(({ untriedContent }) => untriedContent !== undefined)
  const kept = untried.filter(
    ({ untriedContent }, at) => untried.findIndex((newer) => newer.untriedContent === untriedContent) === at,
  )
  // The one that follows its predecessor most closely holds the least that no other has.
  while (kept.length > Math.max(count, 2)) {
    const gaps = kept.slice(1, -1).map(({ takenAt }, at) => takenAt - (kept[at + 2]?.takenAt ?? 0))
    kept.splice(1 + gaps.indexOf(Math.min(...gaps)), 1)
  }
  return [...tried.slice(count), ...untried.filter((one) => !kept.includes(one))]
}
