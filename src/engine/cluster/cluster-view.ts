import { type Condition, ofKind } from "../../core/conditions/condition.ts"
import { awaitedJobs } from "../../core/facts.ts"
import type { ObservedCapacity } from "../../core/model/capacity.ts"
import type { CertificateProblem } from "../../core/model/certificate-problem.ts"
import type { AppName, InstanceId, ServerName } from "../../core/model/ids.ts"
import { isFolderNews } from "../../core/operations/data-folders.ts"
import { lostArtifactNews } from "../../core/operations/recover-artifacts.ts"
import type { TaskReports } from "../../core/operations/scheduled-commands.ts"
import { laterThan } from "../../core/operations/stale-journal.ts"
import type { Application } from "../../core/state/application.ts"
import type { Fact, ServerFacts, ServerStatus } from "../../core/state/input.ts"
import type { Agent, Observed } from "../../ports/agent.ts"
import type { RouterState } from "../../ports/router.ts"

/** An application's observed state. An unreachable server appears only in `problems`. */
export type ClusterView = {
  readonly servers: ReadonlyMap<ServerName, Observed>
  readonly problems: Readonly<Record<ServerName, string>>
}

/** Turns the reports about one application into facts for the core. */
export function factsFor(
  app: Application,
  cluster: ClusterView,
  agents: ReadonlyMap<ServerName, Pick<Agent, "instancesOnly">>,
  standings: readonly ServerStatus[],
): readonly Fact[] {
  const letGo = released(cluster, agents)
  const servers = [...cluster.servers.values()].map((seen): ServerFacts => {
    const table = seen.router?.apps[app.app]
    const routes =
      seen.router &&
      Object.fromEntries(
        (table?.routes ?? []).map((route) => [
          route.route,
          Object.fromEntries(route.pools.map((pool) => [pool.pool, pool.weight])),
        ]),
      )
    const tasks = seen.jobs.filter((job) => job.app === app.app)
    return {
      server: seen.server,
      instances: seen.instances
        .filter((instance) => instance.app === app.app)
        .map(
          ({
            id,
            state,
            address,
            exit,
            differences,
            probe,
            group,
            crashes,
            leaving,
            lacksConnections,
            unresponsive,
          }) => ({
            instance: id,
            state,
            address,
            exit,
            differences,
            ...(probe === undefined ? {} : { probe }),
            ...(lacksConnections && { lacksConnections }),
            ...(unresponsive && { unresponsive }),
            ...(group === undefined ? {} : { group, crashes, leaving }),
          }),
        ),
      groups: seen.groups?.filter((group) => group.app === app.app),
      services: seen.services?.filter((service) => service.app === app.app),
      ...(seen.backups && { backups: seen.backups }),
      jobs: tasks.map(({ id }) => id),
      tasks,
      routes,
      addresses:
        table &&
        Object.fromEntries(table.routes.map(({ route, listen, hosts }) => [route, { listen, hosts }])),
      certificates: seen.router && certificateProblemsIn(app.app, seen.router),
      released: agents.get(seen.server)?.instancesOnly ? letGo : (seen.router?.released ?? []),
    }
  })
  const observed: Fact = { type: "observed", servers, standings, letGo }
  // The outcome of a job could begin a rollout whose number the servers already know from a later journal.
  if (laterThan(app, servers).length > 0) return [observed]
  const awaited = awaitedJobs(app)
  const jobs = [...cluster.servers.values()].flatMap((seen) =>
    seen.jobs.flatMap(({ id, app: owner, outcome, exitCode }): readonly Fact[] =>
      owner === app.app && outcome && awaited.has(id)
        ? [{ type: "job-ended", job: id, outcome, exitCode }]
        : [],
    ),
  )
  const folders = [...cluster.servers.values()].flatMap(({ server, dataFolders }): readonly Fact[] => {
    const own = dataFolders?.filter((one) => one.app === app.app).map(({ app: _, ...folder }) => folder)
    return own && isFolderNews(app, { server, folders: own })
      ? [{ type: "data-folders-seen", server, folders: own }]
      : []
  })
  const losses = [...cluster.servers.values()].flatMap(({ server, lostArtifacts = [] }): readonly Fact[] => {
    const digests = lostArtifacts.flatMap((one) => (one.app === app.app ? one.digest : []))
    return lostArtifactNews(app, { server, digests })
      ? [{ type: "lost-artifacts-seen", server, digests }]
      : []
  })
  return [...folders, ...jobs, ...losses, observed]
}

export const taskReportsIn = (app: AppName, { servers }: ClusterView): TaskReports =>
  [...servers.values()].map(({ server, jobs }) => ({ server, tasks: jobs.filter((job) => job.app === app) }))

/** Problems with the certificates of the application's own host names. */
export function certificateProblemsIn(
  app: AppName,
  { apps, certificateTroubles = [] }: RouterState,
): readonly CertificateProblem[] {
  const hosts = new Set(apps[app]?.routes.flatMap((route) => route.hosts ?? []))
  return certificateTroubles.filter(({ host }) => hosts.has(host))
}

/** Free capacity of the servers, and instances that were refused for lack of it. */
export function capacityIn(
  cluster: ClusterView,
  refused: ReadonlyMap<InstanceId, string>,
  conditions: readonly Condition[] = [],
): ObservedCapacity {
  const seen = [...cluster.servers.values()]
  return {
    servers: Object.fromEntries(
      seen.flatMap(({ server, capacity }) => (capacity ? [[server, capacity] as const] : [])),
    ),
    memoryOf: Object.fromEntries(
      seen.flatMap(({ instances }) =>
        instances.flatMap(({ id, memory }) => (memory === undefined ? [] : [[id, memory] as const])),
      ),
    ),
    memoryWaits: seen.flatMap(({ server, jobs }) =>
      jobs.flatMap(({ id, queued }) => (queued?.memory ? [{ ...queued.memory, server, job: id }] : [])),
    ),
    failing: Object.fromEntries(
      ofKind(conditions, "start-failed").map(({ instance, message }) => [instance, message]),
    ),
    refused: Object.fromEntries([
      ...refused,
      ...seen.flatMap(({ groups = [] }) =>
        groups.flatMap(({ id, shortage }) => (shortage === undefined ? [] : [[id, shortage] as const])),
      ),
    ]),
  }
}

/** Instances released by all routers; empty while any router is unreachable. */
export function released(
  cluster: ClusterView,
  agents: ReadonlyMap<ServerName, Pick<Agent, "instancesOnly">>,
): readonly string[] {
  const routers = [...agents].filter(([, { instancesOnly }]) => !instancesOnly)
  const [first, ...others] = routers.map(([server]) => cluster.servers.get(server)?.router?.released ?? [])
  if (others.length === 0) return first ?? []
  return (first ?? []).filter((id) => others.every((known) => known.includes(id)))
}
