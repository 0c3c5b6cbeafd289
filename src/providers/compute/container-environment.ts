import type { ComputeSpec } from "../../ports/compute.ts"
import { configMountPath, portInside } from "../../ports/containers.ts"
import { configurationFile } from "./configuration-mounts.ts"

type Variables = Readonly<Record<string, string>>

/** The variables of a container or pod. No name is in both parts; `secretEnv` must not be recorded. */
export function containerEnvironment(
  spec: ComputeSpec,
  metricsPort: number,
  isConfigured: boolean,
  image?: { readonly port: number; readonly home: string },
): { readonly env: Variables; readonly secretEnv: Variables } {
  const fixed: Variables = {
    ...(image
      ? { PORT: String(image.port) }
      : { HOST: "0.0.0.0", PORT: String(portInside), HOME: "/tmp", TMPDIR: "/tmp" }),
    IMMUNITY_RELEASE: spec.release,
    IMMUNITY_REGION: spec.region,
    IMMUNITY_INSTANCE: spec.id,
    ...(isConfigured ? { IMMUNITY_CONFIGURATION_FILE: `${configMountPath}/${configurationFile}` } : {}),
  }
  const defaults = { METRICS_PORT: String(metricsPort), ...(image && { HOST: "0.0.0.0", HOME: image.home }) }
  const secretEnv = without(spec.secretEnv ?? {}, fixed)
  return {
    env: without({ ...defaults, ...spec.run.env, ...fixed }, secretEnv),
    secretEnv,
  }
}

const without = (variables: Variables, others: Variables): Variables =>
  Object.fromEntries(Object.entries(variables).filter(([name]) => !Object.hasOwn(others, name)))
