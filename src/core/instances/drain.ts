import type { Duration } from "../model/time.ts"
import type { Application, Instance, Region } from "../state/application.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { isSingleton, typeOf, web } from "../state/process-types.ts"
import type { Rollout } from "../state/rollout.ts"
import { runPolicyOf } from "./instance-spec.ts"
import { isLeaving } from "./traffic.ts"

/**
 * How long an instance may finish its work after SIGTERM. The release that follows it has a say too, so that the
 * commit that raises `drain` already protects the jobs that are running when it arrives.
 */
export function graceOf(app: Application, region: Region, instance: Instance, own: Rollout): Duration {
  const rollouts = [own, activeIn(app, region) ?? own, stableIn(app, region) ?? own]
  return Math.max(...rollouts.map(({ policy }) => runPolicyOf(policy, typeOf(instance)).drain))
}

/**
 * How long the router waits for the requests of a retired instance. One that fails its health check may be blocked
 * by a request, which gets its whole timeout unless a successor or a rollback is waiting for the instance to end.
 */
export function drainOf(app: Application, region: Region, instance: Instance, own: Rollout): Duration {
  const mayBeBlocked = instance.state === "unready" && !isSingleton(own, web) && !isLeaving(own)
  return Math.max(
    graceOf(app, region, instance, own),
    mayBeBlocked ? (own.policy.timeouts?.response ?? 0) : 0,
  )
}
