import { commitOf } from "../../src/core/model/configuration.ts"
import type { InstanceSpec } from "../../src/core/state/effects.ts"
import type { World } from "../world.ts"

/** I35: describes release commands of an application that run at the same time, if there are any. */
export function overlappingReleaseCommands({ server, timeline }: World, app: string): string | undefined {
  const running = [...server.jobs.values()].filter(
    (known) => known.app === app && known.job.kind === "task" && known.endsAt > timeline.now,
  )
  return running.length > 1
    ? `${running.map(({ job }) => job.id).join(" and ")} run at the same time`
    : undefined
}

/** I35: describes why an instance must not have started: its data is not migrated, or a singleton still runs. */
export function prematureStart(
  { server, timeline, policies }: World,
  app: string,
  { id, region, release, run }: InstanceSpec,
  skipsMigration: boolean,
): string | undefined {
  const policy = policies.get(app)
  const isMigrated = (): boolean => {
    const tasks = [...server.jobs.values()].flatMap(({ job, endsAt, outcome, ...known }) =>
      job.kind === "task" && known.app === app
        ? [{ ...job.instance, passed: endsAt <= timeline.now && outcome.kind === "passed" }]
        : [],
    )
    // Once another commit may have changed the data, it is enough that this commit has migrated before.
    const isOvertaken = tasks.some((task) => commitOf(task.release) !== commitOf(release))
    return tasks.some(
      (task) =>
        task.passed &&
        task.region === region &&
        (task.release === release || (isOvertaken && commitOf(task.release) === commitOf(release))),
    )
  }
  if (policy?.releaseCommand && !skipsMigration && !isMigrated())
    return `${id} started before its release command had succeeded`
  const isSingleton = run.health.runs
    ? run.start === "clock"
    : policy?.regions.find(({ name }) => name === region)?.strategy === "recreate"
  if (!isSingleton) return undefined
  const other = [...server.instances.values()].find(
    ({ spec, stopped, endedAt = Number.POSITIVE_INFINITY, ...known }) =>
      known.app === app &&
      spec.region === region &&
      spec.run.start === run.start &&
      !stopped &&
      endedAt > timeline.now &&
      (run.health.runs ? spec.id !== id : spec.release !== release),
  )
  return other && `singleton ${id} started beside ${other.spec.id}`
}
