import { statfsSync } from "node:fs"
import { errorText } from "../lib/error-text.ts"
import { about } from "../lib/observed.ts"
import type { Agent, Observed } from "../ports/agent.ts"
import type { Router } from "../ports/router.ts"
import type { AgentContext } from "./agent-context.ts"
import { limitedTo, machineCapacity } from "./capacity.ts"
import { Changes } from "./changes.ts"
import { type InstanceMonitor, warningsField } from "./instance-monitor.ts"
import { allJobs } from "./job-commands.ts"
import { readLog } from "./log-file.ts"

const maxChunkBytes = 256 * 1024

/** The methods that report on the server and change nothing. */
export function queries(
  context: AgentContext,
  monitor: InstanceMonitor,
): Pick<Agent, "observe" | "news" | "log"> {
  const { compute, state, changeSignal, groups, tasks, secrets } = context
  const changes = new Changes()
  return {
    observe: async (apps, signal) => about(new Set(apps), await observe(context, monitor, signal)),
    async news(since, signal, within = 0) {
      if (within > 0) await changeSignal.waitForChange(changes.countAt(since), within, signal)
      const { count } = changeSignal
      return changes.since(since, await observe(context, monitor, signal), count)
    },
    async log(of, from, limit) {
      const id = "job" in of ? of.job : of.instance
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

async function observe(
  context: AgentContext,
  monitor: InstanceMonitor,
  signal: AbortSignal,
): Promise<Observed> {
  const { compute, groups, secrets } = context
  const [running, managed, capacity, routing] = await Promise.all([
    monitor.list(signal),
    groups?.observe(signal),
    // Capacity is optional: without a response, the report leaves it out.
    compute.capacity?.(signal).catch(() => ({})),
    observeRouter(context.router, signal),
  ])
  const instances = [...(await monitor.describe(running)), ...(managed?.instances ?? [])]
  const disk = statfsSync(context.dir)
  return {
    server: context.server,
    at: context.clock.now(),
    instances: await Promise.all(instances.map((instance) => secrets.masked(instance))),
    ...(managed && { groups: managed.groups, runsTests: compute.runsTests }),
    jobs: allJobs(context),
    ...routing,
    diskFree: disk.bavail * disk.bsize,
    capacity: limitedTo(
      context.mostInstances,
      monitor.runningIds(running).length,
      capacity ?? machineCapacity(),
    ),
    version: context.version,
    pid: process.pid,
    ...warningsField(compute.warnings?.()),
  }
}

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
