import { groupOf } from "../instances/groups.ts"
import { instanceSpec } from "../instances/instance-spec.ts"
import { backupServer, backupTest, backupTimeout } from "../model/backups.ts"
import type { JobId } from "../model/ids.ts"
import type { TestPolicy } from "../model/policy.ts"
import { testVariables } from "../releases/job-variables.ts"
import type { Application, Instance, Release } from "../state/application.ts"
import type { Effect, InstanceSpec, JobVariables, TestAction } from "../state/effects.ts"
import { previewName } from "../state/input.ts"
import { web } from "../state/process-types.ts"
import { type Rollout, regionPolicy, underway } from "../state/rollout.ts"
import { drillRoute, drillRouteName, poolSpec, previewRoute } from "./routes.ts"

export function drillTests(app: Application): readonly Effect[] {
  const { drill, rollouts, releases } = app
  const release = drill && releases[drill.release]
  const rollout = drill && rollouts[drill.pool]
  if (!drill || !release || !rollout || drill.result) return []
  // Without instances behind the route a test would fail, and prove nothing.
  const [fresh] = drillRoute(app)?.pools[0]?.instances ?? []
  if (!fresh) return []
  return drill.tests.flatMap((run): readonly Effect[] => {
    if (run.name === backupTest && run.passed === undefined)
      return [
        {
          kind: "run-job",
          job: { kind: "verify-backup", id: run.job, server: backupServer, timeout: backupTimeout },
        },
      ]
    const test = rollout.policy.tests.find(({ name }) => name === run.name)
    if (run.passed !== undefined || !test) return []
    return [
      {
        kind: "run-job",
        job: {
          kind: "test",
          id: run.job,
          server: drill.place.policy.servers[0] ?? "local",
          timeout: test.timeout,
          digest: release.digest,
          ...testAction(app, test, release, drill.region),
          ...containerTest(rollout, release, test, run.job, drill.place.instances[fresh.id]),
          route: drillRouteName(app.app, drill.region),
          release: release.id,
          region: drill.region,
        },
      },
    ]
  })
}

export function rolloutTests(app: Application, rollout: Rollout): readonly Effect[] {
  const active = underway(rollout.phase)
  const release = app.releases[rollout.release]
  const region = app.regions.find((known) => known.name === rollout.region)
  if (active?.name !== "verifying" || !release || !region) return []
  // Without instances behind the route a test would fail, and prove nothing.
  const [fresh] = previewRoute(app, region)?.pools[0]?.instances ?? []
  if (!fresh) return []
  return active.tests.flatMap((run): readonly Effect[] => {
    const test = rollout.policy.tests.find((known) => known.name === run.name)
    if (run.passed !== undefined || !test) return []
    const server = regionPolicy(rollout).servers[0] ?? "local"
    const inGroup =
      groupOf(region, rollout.number, web) &&
      testInstance(rollout, release, test, { id: run.job, server }, fresh.address)
    return [
      {
        kind: "run-job",
        job: {
          kind: "test",
          id: run.job,
          server,
          timeout: test.timeout,
          digest: release.digest,
          ...testAction(app, test, release, rollout.region),
          ...(inGroup ?? containerTest(rollout, release, test, run.job, region.instances[fresh.id])),
          route: previewName(app.app, rollout.region),
          release: release.id,
          region: rollout.region,
        },
      },
    ]
  })
}

/** A test in an instance calls a new instance directly, which HTTP/1.1 clients cannot do with other protocols. */
function testInstance(
  { policy: { run }, region }: Rollout,
  release: Release,
  test: TestPolicy,
  at: Pick<InstanceSpec, "id" | "server">,
  address: string,
): { readonly instance?: InstanceSpec } {
  if (!("command" in test) || test.in !== "job" || run.protocol) return {}
  const env = { ...run.env, CI: "true", IMMUNITY_URL: `http://${address}` }
  return { instance: instanceSpec(release, region, at, { ...run, start: test.command, env }) }
}

/** A container reaches only the instances on its own server. */
const containerTest = (
  rollout: Rollout,
  release: Release,
  test: TestPolicy,
  id: JobId,
  tested: Instance | undefined,
): { readonly instance?: InstanceSpec } =>
  rollout.policy.run.fromDockerfile && tested?.address !== undefined
    ? testInstance(rollout, release, test, { id, server: tested.server }, tested.address)
    : {}

function testAction(
  app: Application,
  test: TestPolicy,
  release: Release,
  regionName: string,
): TestAction & JobVariables {
  if ("command" in test) return { command: test.command, ...testVariables(release, regionName) }
  const region = app.regions.find(({ name }) => name === regionName)
  // The public route may require TLS or a host name, and would count the check as user traffic.
  const pool = region?.stable === undefined ? undefined : poolSpec(app, region, region.stable, 0)
  // Browsers do not support HTTP/2 without TLS.
  const instance = pool?.protocol ? undefined : pool?.instances[0]
  return { browser: { pages: test.pages, baseline: instance && `http://${instance.address}` } }
}
