import type { Draft } from "../evolve/draft.ts"
import { shortCommit } from "../model/ids.ts"
import type { Rollout } from "../state/rollout.ts"

/** Adds a lock for a rollout, at most once. */
export function lock(
  draft: Draft,
  rollout: Rollout,
  on: "halt" | "rollback",
  why: { readonly because: string; readonly evidence?: string | undefined },
): void {
  const policy = rollout.policy.lock
  if (!policy.on.includes(on)) return
  if (draft.state.locks.some((held) => held.rollout === rollout.number)) return
  draft.add(
    {
      type: "locked",
      lock: {
        id: draft.state.nextLock,
        scope:
          policy.scope === "region"
            ? { kind: "region", region: rollout.region }
            : { kind: "app", ...(policy.scope === "production" && { onlyProduction: true }) },
        because: `${shortCommit(rollout.release)} in ${rollout.region}: ${why.because}`,
        rollout: rollout.number,
        evidence: why.evidence,
      },
    },
    "new rollouts are blocked until an operator releases the lock",
  )
}
