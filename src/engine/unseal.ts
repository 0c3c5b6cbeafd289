import { secretKeys } from "../core/model/configuration.ts"
import { type InstanceSpec, isDataJob, type JobSpec } from "../core/state/effects.ts"
import { configPurpose, type Sealer } from "../ports/sealer.ts"

/** Decrypts secrets. Call it only just before the spec is sent to an agent. */
export function unsealed<T extends Pick<InstanceSpec, "configuration">>(
  sealer: Sealer,
  app: string,
  spec: T,
): T {
  if (!spec.configuration) return spec
  const values = Object.entries(spec.configuration.values).map(([key, value]) => {
    const plain = "plain" in value ? value.plain : sealer.open(value.sealed, configPurpose(app, key))
    return [key, { plain }] as const
  })
  const secrets = secretKeys(spec.configuration.values)
  return { ...spec, configuration: { ...spec.configuration, values: Object.fromEntries(values), secrets } }
}

export function unsealedJob(sealer: Sealer, app: string, job: JobSpec): JobSpec {
  if (job.kind === "explore" || job.kind === "verify-backup") return job
  if (isDataJob(job)) return { ...job, instance: unsealed(sealer, app, job.instance) }
  if (job.kind !== "task") return unsealed(sealer, app, job)
  const secrets = secretKeys(job.instance.configuration?.values ?? {})
  return { ...job, instance: unsealed(sealer, app, job.instance), secrets }
}
