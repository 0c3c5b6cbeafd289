import { statfsSync } from "node:fs"
import { readdir } from "node:fs/promises"
import { join } from "node:path"
import type { AppName } from "../core/model/ids.ts"
import { Batcher } from "../lib/batcher.ts"
import { errorText } from "../lib/error-text.ts"
import { FolderSurvey } from "../lib/folder-survey.ts"
import { about, countersAbout } from "../lib/observed.ts"
import type { Agent, Observed } from "../ports/agent.ts"
import type { Router } from "../ports/router.ts"
import type { AgentContext } from "./agent-context.ts"
import { limitedTo, machineCapacity } from "./capacity.ts"
import { Changes } from "./changes.ts"
import { type InstanceMonitor, warningsField } from "./instances/instance-monitor.ts"
import { allJobs } from "./jobs/job-commands.ts"
import { readLog } from "./logs/log-file.ts"

const maxChunkBytes = 256 * 1024
/** A query that takes longer is probably waiting for a platform, so the next one need not wait for it. */
const maxQueueMs = 200
const queryTimeoutMs = 180_000

/** The methods that report on the server and change nothing. */
export function queries(
  context: AgentContext,
  monitor: InstanceMonitor,
): Pick<Agent, "observe" | "counters" | "news" | "log" | "explorationFile" | "checkProtection"> {
  const { compute, state, changeSignal, groups, tasks, secrets, router, governor } = context
  const changes = new Changes()
  const survey = new FolderSurvey(join(context.dir, "data"))
  const reports = batched(context, (_, limit) => observe(context, monitor, survey, limit))
  const readings = batched(context, (apps, limit) => router.counters(limit, apps))
  return {
    observe: async (apps, signal) => about(new Set(apps), await reports.request(apps, signal)),
    async counters(apps, signal) {
      governor.noteCounting(apps)
      return countersAbout(new Set(apps), await readings.request(apps, signal))
    },
    async news(since, signal, within = 0) {
      if (within > 0) await changeSignal.waitForChange(changes.countAt(since), within, signal)
      const { count } = changeSignal
      return changes.since(since, await reports.request([], signal), count)
    },
    explorationFile: async (app, job, name) => ({
      base64: await context.jobs.explorations.read(app, job, name),
    }),
    async checkProtection(app, check, signal) {
      // A trial would get the artifact first, so its absence is no gap.
      if (context.protectionRunner && (await context.transfer?.has(check.instance.digest)) === false)
        throw new Error("this server does not have the artifact of the serving release")
      return context.protectionChecks.run(app, check, AbortSignal.any([signal, context.shutdown]))
    },
    async log(of, from, limit, signal) {
      await governor.admitQuery()
      signal.throwIfAborted()
      const id = "job" in of ? of.job : of.instance
      const ofService = await context.services?.log(id, from, Math.min(limit, maxChunkBytes))
      if (ofService) return ofService
      const ended =
        "job" in of
          ? allJobs(context).find((job) => job.id === id)?.state !== "running"
          : state.spec(id) === undefined && !groups?.running.includes(id)
      const path = tasks.readableLog(id)
      const mask = await secrets.maskOf(id)
      const chunk =
        path === undefined
          ? undefined
          : await readLog(path, from, Math.min(limit, maxChunkBytes), ended, mask)
      const stale = compute.logProblem?.(id)
      return chunk && stale !== undefined ? { ...chunk, stale } : chunk
    },
  }
}

/** Concurrent callers share one query. It has its own deadline, since providers share their calls with commands. */
const batched = <T>(
  { clock, governor }: AgentContext,
  query: (apps: readonly AppName[], limit: AbortSignal) => Promise<T>,
): Batcher<readonly AppName[], T> =>
  new Batcher({
    clock,
    admit: () => governor.admitQuery(),
    maxWait: () => maxQueueMs * governor.slowdown,
    run: (apps) => query([...new Set(apps.flat())], AbortSignal.timeout(queryTimeoutMs)),
  })

async function observe(
  context: AgentContext,
  monitor: InstanceMonitor,
  survey: FolderSurvey,
  signal: AbortSignal,
): Promise<Observed> {
  const { compute, groups, secrets } = context
  const [running, managed, capacity, routing, appsWithData] = await Promise.all([
    monitor.list(signal),
    groups?.observe(signal),
    // Capacity is optional: without a response, the report leaves it out.
    compute.capacity?.(signal).catch(() => ({})),
    observeRouter(context.router, signal),
    readdir(join(context.dir, "data")).catch(() => []),
  ])
  const dataFolders = survey.folders()
  const instances = [...(await monitor.describe(running)), ...(managed?.instances ?? [])]
  const unkeptFiles = compute.unkeptFiles?.() ?? []
  const lostArtifacts = context.lostArtifacts.list()
  const engineProblem = compute.engineProblem?.()
  const interventions = monitor.interventions(running)
  const disk = statfsSync(context.dir)
  const overload = compute.runsLocally ? context.overload.current() : undefined
  return {
    server: context.server,
    at: context.clock.now(),
    instances: await Promise.all(instances.map((instance) => secrets.masked(instance))),
    ...(managed && { groups: managed.groups, runsTests: compute.runsTests }),
    ...(context.services && { services: context.services.list() }),
    ...(appsWithData.length > 0 && { appsWithData }),
    ...(dataFolders.length + appsWithData.length > 0 && { dataFolders }),
    ...(unkeptFiles.length > 0 && { unkeptFiles }),
    ...(lostArtifacts.length > 0 && { lostArtifacts }),
    ...(interventions.length > 0 && { interventions }),
    jobs: allJobs(context),
    ...routing,
    ...(engineProblem !== undefined && { engineProblem }),
    ...(context.backups?.report && { backups: context.backups.report }),
    diskFree: disk.bavail * disk.bsize,
    ...(overload !== undefined && { overload }),
    capacity: limitedTo(
      context.mostInstances,
      monitor.runningIds(running).length,
      capacity ?? machineCapacity(hasContainers(context)),
    ),
    version: context.version,
    pid: process.pid,
    ...warningsField(compute.warnings?.()),
  }
}

const hasContainers = ({ compute, state }: AgentContext): boolean =>
  compute.handsConfigurationOver === true || state.specs.some(({ spec }) => spec.run.fromDockerfile)

async function observeRouter(
  router: Router,
  signal: AbortSignal,
): Promise<Pick<Observed, "router" | "routerProblem">> {
  try {
    const state = await router.state(signal)
    const problems = [state.degraded, ...(state.certificateTroubles ?? []).map(({ problem }) => problem)]
    return {
      router: state,
      routerProblem: problems.filter((one) => one !== undefined).join("; ") || undefined,
    }
  } catch (error) {
    return { router: undefined, routerProblem: errorText(error) }
  }
}
