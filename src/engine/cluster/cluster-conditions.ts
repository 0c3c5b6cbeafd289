import { addressConditions } from "../../core/conditions/addresses.ts"
import { type Condition, type ConditionOf, labelOf, ofKind } from "../../core/conditions/condition.ts"
import { instanceInterventionConditions } from "../../core/conditions/interventions.ts"
import { backupServer } from "../../core/model/backups.ts"
import { isUncertified } from "../../core/model/certificate-problem.ts"
import type { AppName, ServerName } from "../../core/model/ids.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { Application } from "../../core/state/application.ts"
import { poolName, routeName } from "../../core/state/input.ts"
import { placesOf, poolOf, stableIn } from "../../core/state/places.ts"
import { regionPolicy } from "../../core/state/rollout.ts"
import { backupProblem, onServer } from "../../core/status/backups.ts"
import { unkeptFilesCondition } from "../../core/status/unkept-files.ts"
import { lackOfMemory } from "../../lib/free-memory.ts"
import type { Agent, Observed } from "../../ports/agent.ts"
import type { ConditionSet } from "../condition-set.ts"
import { type ClusterView, certificateProblemsIn } from "./cluster-view.ts"

/** The time that a new instance usually needs until its probe passes. */
const usualStart: Duration = 5_000

/** With fewer free bytes, a database cannot even begin its next log file. */
const exhaustedBelow = 32 * 1024 ** 2
/** The error rate covers the last minute, and logs that could not be written are copied afterwards. */
const exhaustionLingers: Duration = 70_000

/** Records the conditions of servers and routers after an observation. */
export function recordServerConditions(
  conditions: ConditionSet,
  state: Application,
  cluster: ClusterView,
  agents: ReadonlyMap<ServerName, Pick<Agent, "instancesOnly">>,
): void {
  const isFailing = (server: ServerName): boolean => cluster.problems[server] !== undefined
  conditions.clearWhere(
    (known) =>
      (known.kind === "server-unreachable" &&
        (cluster.servers.has(known.server) || !isFailing(known.server))) ||
      (known.kind === "router-degraded" && (!cluster.servers.has(known.server) || !isFailing(known.server))),
  )
  for (const [server, message] of Object.entries(cluster.problems)) {
    // If the agent responded, the problem is its router's.
    if (cluster.servers.has(server)) conditions.add({ kind: "router-degraded", server, message })
    else {
      const isPrimary = !agents.get(server)?.instancesOnly
      const isUsed = !state.external && (isPrimary || usesServer(state, server))
      conditions.add({ kind: "server-unreachable", server, isUsed, message })
    }
  }
  for (const { server, engineProblem } of cluster.servers.values())
    if (engineProblem !== undefined || conditions.has({ kind: "engine-unreachable", server }))
      conditions.set(
        { kind: "engine-unreachable", server },
        runsContainersOn(state, server) ? engineProblem : undefined,
      )
  recordMachineFaults(conditions, state, cluster)
  conditions.set({ kind: "responses-unreadable" }, unreadableResponses(cluster))
  conditions.set({ kind: "sessions-ignored" }, ignoredSessions(state, cluster))
  if (cluster.servers.has(backupServer))
    conditions.set({ kind: "backup-failing" }, failedBackup(state, cluster))
  recordInterventions(conditions, state, cluster)
  recordAddresses(conditions, state, cluster)
  const unkept = unkeptFilesCondition(
    [...cluster.servers.values()].flatMap(({ server, unkeptFiles = [] }) =>
      unkeptFiles.filter(({ app }) => app === state.app).map((report) => ({ ...report, server })),
    ),
  )
  if (unkept) conditions.add(unkept)
  // A server that does not respond may still have such files.
  else if (
    Object.keys(cluster.problems).every((server) => cluster.servers.has(server) || !usesServer(state, server))
  )
    conditions.clearWhere(({ kind }) => kind === "files-unkept")
}

function recordMachineFaults(conditions: ConditionSet, state: Application, { servers }: ClusterView): void {
  const known = ofKind(conditions.all, "disk-exhausted", "server-overloaded")
  const found: Condition[] = []
  for (const observed of servers.values()) {
    const { server, overload, groups } = observed
    const disk = diskCondition(
      observed,
      ofKind(known, "disk-exhausted").find((one) => one.server === server),
    )
    // The members of managed groups run on other machines than their agent.
    if ((!disk && overload === undefined) || groups || !usesServer(state, server)) continue
    if (disk) found.push(disk)
    if (overload !== undefined)
      found.push({
        kind: "server-overloaded",
        server,
        message: `server ${server} is overloaded (load ${overload})`,
      })
  }
  for (const one of known) if (!found.some((other) => labelOf(other) === labelOf(one))) conditions.clear(one)
  for (const condition of found) conditions.add(condition)
}

function diskCondition(
  { server, diskFree, at }: Observed,
  known: ConditionOf<"disk-exhausted"> | undefined,
): Condition | undefined {
  const subject = { kind: "disk-exhausted", server } as const
  if (diskFree < exhaustedBelow) return { ...subject, message: `the disk of server ${server} is full` }
  const endedAt = known?.endedAt ?? at
  return known && at - endedAt < exhaustionLingers
    ? { ...subject, endedAt, message: `the disk of server ${server} was full a moment ago` }
    : undefined
}

function recordInterventions(conditions: ConditionSet, state: Application, { servers }: ClusterView): void {
  const reports = [...servers.values()].flatMap(({ interventions = [] }) => interventions)
  const found = reports.length === 0 ? [] : instanceInterventionConditions(state, reports)
  conditions.clearWhere(
    (known) => known.kind === "intervention" && !found.some((one) => labelOf(one) === labelOf(known)),
  )
  for (const condition of found) conditions.add(condition)
}

function recordAddresses(conditions: ConditionSet, state: Application, { servers }: ClusterView): void {
  const reports = [...servers.values()].flatMap(({ server, router }) => {
    const table = router?.apps[state.app]
    return table ? [{ server, ...table }] : []
  })
  const found = addressConditions(state, reports)
  conditions.clearWhere(
    (known) => known.kind === "address-unserved" && !found.some(({ region }) => region === known.region),
  )
  for (const condition of found) conditions.add(condition)
}

function failedBackup(state: Application, { servers }: ClusterView): string | undefined {
  for (const { server, backups, at } of servers.values()) {
    const problem = backupProblem(state, backups, at)
    if (problem && (server === backupServer || usesServer(state, server))) return onServer(server, problem)
  }
  return undefined
}

/** An older agent or router drops the option from its table. Only regions without a rollout are conclusive. */
function ignoredSessions(state: Application, { servers }: ClusterView): string | undefined {
  for (const region of state.regions) {
    const stable = region.active === undefined ? stableIn(state, region) : undefined
    if (!stable || !regionPolicy(stable).sessions) continue
    for (const { server, router } of servers.values()) {
      const route = router?.apps[state.app]?.routes.find(
        (one) => one.route === routeName(state.app, region.name),
      )
      if (route?.stable === poolName(stable.number) && !route.sessions)
        return `the router on server ${server} is too old for sticky: sessions in ${region.name}`
    }
  }
  return undefined
}

const usesServer = (state: Application, server: ServerName): boolean =>
  placesOf(state).some(
    ({ policy, instances }) =>
      policy.servers.includes(server) ||
      policy.routers?.includes(server) ||
      Object.values(instances).some((instance) => instance.server === server),
  )

const runsContainersOn = (state: Application, server: ServerName): boolean =>
  usesServer(state, server) &&
  state.regions.some((region) => stableIn(state, region)?.policy.run.fromDockerfile)

/** Names the first instance whose responses a router cannot forward. */
function unreadableResponses({ servers }: ClusterView): string | undefined {
  const observed = [...servers.values()]
  for (const { router } of observed)
    for (const [id, because] of Object.entries(router?.unreadable ?? {}))
      if (observed.some(({ instances }) => instances.some((instance) => instance.id === id)))
        return `the router cannot forward responses from ${id}, so clients receive 502: ${because}`
  return undefined
}

/** Whether the view has no certificate, queue or probe condition, now or at any later time. */
export const isUneventful = (state: Application, cluster: ClusterView): boolean =>
  [
    certificateConditions(state.app, cluster, Number.POSITIVE_INFINITY),
    queueConditions(state.app, cluster),
    probeConditions(state.app, cluster, () => state, Number.POSITIVE_INFINITY),
  ].every(({ length }) => length === 0)

export const certificateConditions = (
  app: AppName,
  cluster: ClusterView,
  now: Instant,
): readonly Condition[] =>
  [...cluster.servers.values()].flatMap(({ router }) =>
    (router ? certificateProblemsIn(app, router) : []).map((problem) => ({
      kind: isUncertified(problem, now) ? "certificate-missing" : "certificate-expiring",
      host: problem.host,
      message: problem.problem,
    })),
  )

/** The builds and tests that wait for a slot or for memory. Other applications' jobs are counted but not named. */
export const queueConditions = (app: AppName, cluster: ClusterView): readonly Condition[] =>
  [...cluster.servers.values()].flatMap(({ server, jobs }) =>
    jobs.flatMap(({ id, app: owner, queued }): readonly Condition[] => {
      if (owner !== app || !queued) return []
      const running = queued.running === 1 ? "1 job" : `${queued.running} jobs`
      const message = queued.memory
        ? `${lackOfMemory(queued.memory.needed, queued.memory.free)} on server ${server}`
        : `it is number ${queued.ahead + 1} in the queue of server ${server}, which is running ${running}`
      return [{ kind: "job-queued", job: id, message }]
    }),
  )

/** The probe results of instances that are not healthy. */
export const probeConditions = (
  app: AppName,
  cluster: ClusterView,
  application: () => Application,
  now: Instant,
): readonly Condition[] =>
  [...cluster.servers.values()].flatMap(({ instances }) =>
    instances.flatMap(
      ({ id, app: owner, state, probe, misconfigured, unresponsive, startedAt }): readonly Condition[] => {
        const isSlow = state === "starting" && now - startedAt > usualStart
        if (owner !== app || probe === undefined || (state !== "unready" && !isSlow)) return []
        const known = application()
        if (known.regions.some((region) => region.instances[id]?.retired)) return []
        const kind = isSlow && !misconfigured ? "instance-starting" : "instance-unhealthy"
        return [
          {
            kind,
            instance: id,
            rollout: poolOf(known, id),
            message: probe,
            ...(unresponsive && { unresponsive }),
          },
        ]
      },
    ),
  )
