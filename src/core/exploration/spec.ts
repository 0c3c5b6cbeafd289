import type { ExplorationSpec, ExploredRelease } from "../model/exploration.ts"
import type { Digest } from "../model/ids.ts"
import { nodeVariable } from "../model/node-variable.ts"
import type { ExplorePolicy, Policy } from "../model/policy.ts"
import { addressVariables, type ServicePolicy } from "../model/services.ts"

export type Built = { readonly digest: Digest; readonly node?: string | undefined; readonly policy: Policy }

/** The new release's settings apply to both, but the previous one keeps its own variables and seed command. */
export function explorationSpec(candidate: Built, baseline: Built, explore: ExplorePolicy): ExplorationSpec {
  const { env, seed, accept: _, ...settings } = explore
  const own = baseline.policy.explore
  const [declared = [], earlier = []] = [candidate.policy.run.services, baseline.policy.run.services]
  // Before a service was declared, its address came from the configuration, which an exploration does not get.
  const known = Object.assign({}, baseline.policy.run.env, ...earlier.map(({ variables }) => variables))
  const added = declared.filter(
    (one) => !earlier.some(({ name }) => name === one.name) && !isReplaced(one, known),
  )
  // The commit that declares a service may remove the server to which the previous release's variables lead.
  const kept = declared.length > 0 ? (own?.services ?? []) : []
  return {
    candidate: explored(candidate, declared, env, seed),
    baseline: explored(baseline, [...earlier, ...added], { ...own?.env, ...env }, own?.seed ?? seed),
    settings: { ...settings, services: [...new Set([...settings.services, ...kept])] },
  }
}

/** As in a region, another address replaces a service. */
const isReplaced = (service: ServicePolicy, env: ExplorePolicy["env"]): boolean =>
  addressVariables(service).some((name) => Object.hasOwn(env, name))

function explored(
  { digest, node, policy }: Built,
  declared: readonly ServicePolicy[],
  env: ExplorePolicy["env"],
  seed: string | undefined,
): ExploredRelease {
  const { pod: _, services: _services, ...run } = policy.run
  const services = declared.filter((service) => !isReplaced(service, env))
  const runtime = node !== undefined && policy.build.static === undefined && { [nodeVariable]: node }
  return {
    digest,
    run: { ...run, ...(services.length > 0 && { services }), env: { ...run.env, ...env, ...runtime } },
    prepare: [policy.releaseCommand?.command, seed].filter((command) => command !== undefined),
  }
}

/** The time for a recording. A replay may take half as long again, and a whole exploration five times. */
export const recordingTime = ({ steps }: Pick<ExplorePolicy, "steps">): number => Math.max(steps, 100) * 1_800
