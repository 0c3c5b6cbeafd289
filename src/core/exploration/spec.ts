import type { ExplorationSpec, ExploredRelease } from "../model/exploration.ts"
import type { Digest } from "../model/ids.ts"
import { nodeVariable } from "../model/node-variable.ts"
import type { ExplorePolicy, Policy } from "../model/policy.ts"

export type Built = { readonly digest: Digest; readonly node?: string | undefined; readonly policy: Policy }

/** The new release's settings apply to both, but the previous one keeps its own variables and seed command. */
export function explorationSpec(candidate: Built, baseline: Built, explore: ExplorePolicy): ExplorationSpec {
  const { env, seed, accept: _, ...settings } = explore
  const own = baseline.policy.explore
  return {
    candidate: explored(candidate, env, seed),
    baseline: explored(baseline, { ...own?.env, ...env }, own?.seed ?? seed),
    settings,
  }
}

function explored(
  { digest, node, policy }: Built,
  env: ExplorePolicy["env"],
  seed: string | undefined,
): ExploredRelease {
  const { pod: _, ...run } = policy.run
  const runtime = node !== undefined && policy.build.static === undefined && { [nodeVariable]: node }
  return {
    digest,
    run: { ...run, env: { ...run.env, ...env, ...runtime } },
    prepare: [policy.releaseCommand?.command, seed].filter((command) => command !== undefined),
  }
}

/** The time for a recording. A replay may take twice as long, and a whole exploration ten times. */
export const recordingTime = ({ steps }: Pick<ExplorePolicy, "steps">): number => Math.max(steps, 100) * 900
