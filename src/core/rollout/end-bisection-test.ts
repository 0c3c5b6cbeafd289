import type { Draft } from "../evolve/draft.ts"
import { commitOf } from "../model/configuration.ts"
import type { Rollout } from "../state/rollout.ts"

/** Ends the bisection test of a commit with what it showed. No user met it, so nothing is locked. */
export function endBisectionTest(
  draft: Draft,
  { number, release, from }: Rollout,
  was: "good" | "bad" | "skipped",
  because: string,
): void {
  draft.conclude({ type: "bisection-narrowed", commit: commitOf(release), was }, because)
  const then = was === "bad" ? "failed" : "cancelled"
  draft.conclude(
    { type: "abort-started", rollout: number, because, to: from, then, automatic: false },
    `${because}; this rollout was only a bisection test`,
  )
}
