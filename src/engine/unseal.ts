import { secretKeys } from "../core/model/configuration.ts"
import { type InstanceSpec, isDataJob, type JobSpec, type RouteSpec } from "../core/state/effects.ts"
import { openValue } from "../lib/open-value.ts"
import { passwordHash, unattainableHash } from "../lib/route-password.ts"
import type { Sealer } from "../ports/sealer.ts"

/** Decrypts secrets. Call it only just before the spec is sent to an agent. */
export function unsealed<T extends Pick<InstanceSpec, "configuration">>(
  sealer: Sealer,
  app: string,
  spec: T,
): T {
  if (!spec.configuration) return spec
  const values = Object.entries(spec.configuration.values).map(([key, value]) => {
    return [key, { plain: openValue(sealer, app, key, value) }] as const
  })
  const secrets = secretKeys(spec.configuration.values)
  return { ...spec, configuration: { ...spec.configuration, values: Object.fromEntries(values), secrets } }
}

export function unsealedJob(sealer: Sealer, app: string, job: JobSpec): JobSpec {
  if (job.kind === "explore" || job.kind === "verify-backup" || job.kind === "move-region") return job
  if (job.kind === "migration-trial") {
    const { instance, control, previous } = job
    return {
      ...job,
      instance: unsealed(sealer, app, instance),
      control: unsealedIfPossible(sealer, app, control),
      previous: unsealedIfPossible(sealer, app, previous),
    }
  }
  if (isDataJob(job)) return { ...job, instance: unsealed(sealer, app, job.instance) }
  if (job.kind !== "task") return unsealed(sealer, app, job)
  const secrets = secretKeys(job.instance.configuration?.values ?? {})
  return { ...job, instance: unsealed(sealer, app, job.instance), secrets }
}

/** An older release's secret may be unreadable, which must not delay the release that replaces it. */
function unsealedIfPossible(sealer: Sealer, app: string, spec?: InstanceSpec): InstanceSpec | undefined {
  try {
    return spec && unsealed(sealer, app, spec)
  } catch {
    return undefined
  }
}

/** Replaces a route's password with its hash. One that cannot be read admits nobody, and delays no other change. */
export function withPasswordHash(sealer: Sealer, route: RouteSpec): RouteSpec {
  if (!route.password) return route
  const { password, ...rest } = route
  try {
    const plain = password.value && openValue(sealer, password.app, password.key, password.value)
    return { ...rest, passwordHash: plain ? passwordHash(route.route, plain) : unattainableHash }
  } catch {
    return { ...rest, passwordHash: unattainableHash }
  }
}
