import type { ComposeRun } from "../model/compose/model.ts"
import type { RegionName } from "../model/ids.ts"
import { nodeVariable } from "../model/node-variable.ts"
import type { HealthPolicy, Policy, RunPolicy } from "../model/policy.ts"
import type { Release } from "../state/application.ts"
import { deliveredValues } from "../state/delivered-values.ts"
import type { InstanceSpec } from "../state/effects.ts"
import { processOf } from "../state/process-types.ts"
import { servicesOf } from "../state/service-usage.ts"

/** A process without HTTP counts as healthy after a few seconds of running. */
export const healthyWhileRunning: HealthPolicy = {
  path: "/",
  runs: true,
  every: 1_000,
  timeout: 1_000,
  healthy: 5,
  unhealthy: 1,
}

/** Everything an agent needs to run a release's artifact with the configuration of a region. */
export function instanceSpec(
  release: Release,
  region: RegionName,
  { id, server }: Pick<InstanceSpec, "id" | "server">,
  run: RunPolicy,
): InstanceSpec {
  const { version } = release.configuration
  const configuration =
    version > 0 ? { configuration: { version, values: deliveredValues(release, region) } } : {}
  return {
    id,
    server,
    region,
    release: release.id,
    digest: release.digest,
    run: withHost(
      region,
      release,
      withRuntime(
        release,
        withStoredNames(region, release, run.services ? withServicesIn(region, release, run) : run),
      ),
    ),
    ...configuration,
  }
}

function withHost(region: RegionName, { policy }: Release, run: RunPolicy): RunPolicy {
  const host = policy.regions.find(({ name }) => name === region)?.mainHost
  return host === undefined ? run : { ...run, env: { IMMUNITY_HOST: host, ...run.env } }
}

function withStoredNames(region: RegionName, { storedNames }: Release, run: RunPolicy): RunPolicy {
  const { folders, unlisted } = storedNames?.[region] ?? {}
  return {
    ...run,
    ...(unlisted && { data: [...(run.data ?? []), ...unlisted] }),
    ...(folders && { storedAs: folders }),
  }
}

function withServicesIn(region: RegionName, release: Release, { services: _, ...run }: RunPolicy): RunPolicy {
  const services = servicesOf(release, region)
  return services.length > 0 ? { ...run, services } : run
}

/** The server of a static site is Immunity's own code, so it runs on Immunity's own Node. */
function withRuntime({ node, policy }: Release, run: RunPolicy): RunPolicy {
  const isSiteServer = policy.build.static !== undefined && run.start === policy.run.start
  return node === undefined || isSiteServer ? run : { ...run, env: { ...run.env, [nodeVariable]: node } }
}

export function runPolicyOf(policy: Policy, type: string): RunPolicy {
  const { run } = policy
  const process = processOf(policy, type)
  return process
    ? {
        ...runIn(run, process.service, { isWorker: true }),
        start: process.start,
        health: healthyWhileRunning,
        memory: process.memory ?? run.memory,
        drain: process.drain ?? run.drain,
      }
    : run
}

/** Chooses the container of a group in which `start` runs. */
export const runIn = (
  run: RunPolicy,
  service: string | undefined,
  more: Pick<ComposeRun, "isWorker"> = {},
): RunPolicy =>
  run.compose ? { ...run, compose: { ...run.compose, main: service ?? run.compose.main, ...more } } : run
