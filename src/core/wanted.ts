import { lateMeasurements, measurements, rehearsals } from "./analysis/measurements.ts"
import { hookEffects } from "./hooks/hook-effects.ts"
import { drainOf, graceOf } from "./instances/drain.ts"
import { groupEffects } from "./instances/group-effects.ts"
import { instanceSpec, runPolicyOf } from "./instances/instance-spec.ts"
import { isLeft } from "./instances/servers.ts"
import type { RunPolicy } from "./model/policy.ts"
import type { Instant } from "./model/time.ts"
import { regionMoveEffects } from "./operations/move-region.ts"
import { recoveryEffects } from "./operations/recover-artifacts.ts"
import { snapshotRestoreEffects } from "./operations/restore-snapshot.ts"
import { runEffects } from "./operations/runs.ts"
import { serviceEffects } from "./operations/services.ts"
import { dataSwitchEffects } from "./operations/switch-data.ts"
import { buildJob } from "./releases/build-job.ts"
import { queuedChecks } from "./rollout/queued-checks.ts"
import { releaseCommandEffects } from "./rollout/release-command.ts"
import type { Application, Instance, Region } from "./state/application.ts"
import type { Effect, Wanted } from "./state/effects.ts"
import { activeRollouts, placesOf } from "./state/places.ts"
import { typeOf } from "./state/process-types.ts"
import { isHotfix } from "./state/soundness.ts"
import { routes } from "./wanted/routes.ts"
import { drillTests, rolloutTests } from "./wanted/tests.ts"
import { wakeTimes } from "./wanted/wake-times.ts"

/**
 * The effects that follow from the state alone, so that a lost command is wanted again. `known`: the effects of
 * the same state, to be reused; only the wake-up time is computed.
 */
export function wanted(app: Application, now: Instant, known?: readonly Effect[]): Wanted {
  let wakeAt: Instant | undefined
  for (const at of wakeTimes(app, now)) if (at > now && (wakeAt === undefined || at < wakeAt)) wakeAt = at
  return { effects: known ?? effectsOf(app), wakeAt }
}

/** With a stale journal the servers keep everything as it is, routes included. */
const effectsOf = (app: Application): readonly Effect[] => (app.ahead ? [] : effectsOfAll(app))

const effectsOfAll = (app: Application): readonly Effect[] => [
  ...builds(app),
  ...recoveryEffects(app),
  ...serviceEffects(app),
  ...placesOf(app).flatMap((region) =>
    Object.values(region.instances).flatMap((instance) => instanceEffects(app, instance, region)),
  ),
  ...groupEffects(app),
  { kind: "set-routes", routes: routes(app) },
  ...drillTests(app),
  ...hookEffects(app),
  ...releaseCommandEffects(app),
  ...runEffects(app),
  ...queuedChecks.flatMap(({ effects }) => effects(app)),
  ...snapshotRestoreEffects(app),
  ...dataSwitchEffects(app),
  ...regionMoveEffects(app),
  ...activeRollouts(app).flatMap((rollout) => [
    ...rolloutTests(app, rollout),
    ...rehearsals(app, rollout),
    ...measurements(app, rollout),
  ]),
  ...app.regions.flatMap((region) => lateMeasurements(app, region)),
]

const builds = (app: Application): readonly Effect[] =>
  app.commits.flatMap((commit): readonly Effect[] => {
    if (commit.state.name !== "building") return []
    const { image, job, policy } = commit.state
    const servers = policy.regions[0]?.servers ?? []
    const server = servers.find((known) => !isLeft(app, known)) ?? servers[0] ?? "local"
    const particulars = {
      ...{ id: job, server, commit: commit.id },
      ...(image === undefined ? {} : { image }),
      ...(isHotfix(app, commit.id) && { hotfix: true }),
      ...(commit.state.rebuilds !== undefined && { fresh: true }),
    }
    return [{ kind: "run-job", job: buildJob(app, policy, particulars) }]
  })

function instanceEffects(app: Application, instance: Instance, place: Region): readonly Effect[] {
  const rollout = app.rollouts[instance.pool]
  const release = app.releases[instance.release]
  if (!rollout || !release) return []
  const { server, id } = instance
  const run =
    place === app.drill?.place
      ? runInDrill(rollout.policy.run)
      : runPolicyOf(rollout.policy, typeOf(instance))
  if (instance.retired && !instance.released)
    return [{ kind: "release-instance", server, instance: id, drain: drainOf(app, place, instance, rollout) }]
  if (instance.group) return []
  if (!instance.retired)
    return [{ kind: "start-instance", instance: instanceSpec(release, rollout.region, instance, run) }]
  return [{ kind: "stop-instance", server, instance: id, grace: graceOf(app, place, instance, rollout) }]
}

/** IMMUNITY_DRILL tells an application not to act on its own, for instance not to take jobs from a queue. */
const runInDrill = (run: RunPolicy): RunPolicy => ({
  ...run,
  env: { ...run.env, IMMUNITY_DRILL: "1" },
  ...(run.privateLayer && { isDisposable: true }),
})
