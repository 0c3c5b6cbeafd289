import { existsSync, statfsSync } from "node:fs"
import { mkdir } from "node:fs/promises"
import { join } from "node:path"
import type { InstanceSpec } from "../core/state/effects.ts"
import { errorText } from "../lib/error-text.ts"
import { about, countersAbout } from "../lib/observed.ts"
import { Turns } from "../lib/turns.ts"
import type { Agent, AgentInstance, AgentJob, AgentResult, Observed } from "../ports/agent.ts"
import { type ArtifactTransfer, NotFetched } from "../ports/artifacts.ts"
import {
  type Compute,
  type ComputeSpec,
  InsufficientCapacity,
  type RunningInstance,
} from "../ports/compute.ts"
import type { Fence, Router, RouterState } from "../ports/router.ts"
import { AgentState } from "./agent-state.ts"
import { limitedTo, machineCapacity } from "./capacity.ts"
import { ChangeSignal } from "./change-signal.ts"
import { Changes } from "./changes.ts"
import { configVariables } from "./config-variables.ts"
import { Configurations } from "./configurations.ts"
import { ExitReasons } from "./exit-reasons.ts"
import { InstanceSecrets } from "./instance-secrets.ts"
import { type JobParts, Jobs } from "./jobs.ts"
import { readLog } from "./log-file.ts"
import { LogRetention } from "./log-retention.ts"
import { ManagedGroups } from "./managed-groups.ts"
import { memoryExceeded } from "./memory-limit.ts"
import { Probe } from "./probes.ts"
import { learnOwners, prune } from "./prune.ts"
import { Tasks } from "./tasks.ts"

export type AgentParts = JobParts & {
  readonly server: string
  readonly compute: Compute
  readonly router: Router
  /** Sends artifacts to other servers and receives theirs; absent: artifacts are not transferred. */
  readonly transfer?: ArtifactTransfer | undefined
  /** Maximum instances of all applications on this server; absent: as many as fit. */
  readonly mostInstances?: number | undefined
  /** The version of this program. */
  readonly version?: string | undefined
}

/** Maximum wait at shutdown for a start that is in flight, in ms. */
const longestStart = 10_000

/** While this file exists in the agent's folder, the agent changes nothing on its server. */
const killSwitchFile = "kill-switch"

/**
 * The fencing point of one server: executes a few verbs, each checked against epochs that are stored on disk.
 */
export type LocalAgent = Agent & {
  readonly close: () => Promise<void>
  readonly instanceIds: () => Promise<readonly string[]>
  /** Stops all further starts; resolves with the running instances once pending starts are over. */
  readonly lastInstances: () => Promise<readonly string[]>
}

/** A key prefix for caches that several releases share, so that no release reads another's entries. */
const namespaceOf = ({ release }: InstanceSpec) => ({ IMMUNITY_CACHE_NAMESPACE: release })

export async function createAgent(parts: AgentParts): Promise<LocalAgent> {
  const { compute, router, dir, clock } = parts
  await mkdir(join(dir, "logs"), { recursive: true })
  const agentState = await AgentState.open(dir)
  const changeSignal = new ChangeSignal(clock)
  const jobs = await Jobs.open(
    { ...parts, hasArtifacts: (app) => agentState.ownedBy(app).length > 0 },
    (app, digest) => agentState.addOwner(app, [digest]),
    () => changeSignal.notify(),
  )
  await learnOwners(agentState, jobs, parts.transfer)
  const configurations = await Configurations.open(dir)
  const probes = new Map<string, Probe>()
  const outOfMemory = new Map<string, string>()
  const secrets = new InstanceSecrets({
    logs: join(dir, "logs"),
    state: agentState,
    recover: async (id) => (configurations.of(id) ?? (await compute.configurationOf?.(id)))?.values,
  })
  const exitReasons = new ExitReasons(dir, secrets)
  const changes = new Changes()
  const groups =
    compute.groups &&
    new ManagedGroups({
      platform: compute.groups,
      router,
      clock,
      exitReasons: new ExitReasons(dir, secrets),
      secrets,
      changed: () => changeSignal.notify(),
    })
  const logs = new LogRetention(join(dir, "logs"), (id) => allJobs().some((job) => job.id === id))
  const starting = new Set<string>()
  const stopping = new Set<string>()
  let places: Promise<unknown> = Promise.resolve()
  let isEnding = false

  const guarded = async (fence: Fence, act: () => Promise<AgentResult>): Promise<AgentResult> => {
    const refusal = forbidden(dir) ?? agentState.reasonToRefuse(fence.app, fence.epoch)
    if (refusal !== undefined) return refused(refusal)
    await agentState.recordEpoch(fence.app, fence.epoch)
    return act()
  }

  /** A request retried after a lost response waits for the first attempt to finish. */
  const turns = new Turns()

  /**
   * Reserves capacity for one start, or returns why there is none. Reservations are made one at a time, so
   * that none is counted twice.
   */
  const reserveCapacity = async (id: string, signal: AbortSignal): Promise<string | undefined> => {
    const limit = parts.mostInstances
    if (limit === undefined) return undefined
    const before = places
    const mine = (async () => {
      await before.catch(() => undefined)
      const others = new Set(starting)
      for (const one of await listInstances(signal)) if (one.state === "running") others.add(one.id)
      others.delete(id)
      if (others.size >= limit)
        return `${parts.server} is running ${others.size} instances and its limit is ${limit}; raise --max-instances or add a server`
      starting.add(id)
      return undefined
    })()
    places = mine
    return mine
  }

  /** Recorded before the start, so that every running instance has a known owner. */
  const startOne = async (fence: Fence, spec: ComputeSpec, signal: AbortSignal): Promise<void> => {
    const { configuration, ...lasting } = spec
    const variables = spec.run.config === "env" ? { secretEnv: configVariables(configuration) } : {}
    await agentState.recordSpec(fence.app, lasting)
    const [handed, granted] = compute.handsConfigurationOver
      ? [{ configuration }, {}]
      : [{}, await configurations.grant(fence.app, spec)]
    const terminal = spec.session?.terminal
    const env = {
      ...spec.run.env,
      ...(terminal && { TERM: terminal.term }),
      ...namespaceOf(spec),
      ...granted,
    }
    await secrets.starting(spec, () =>
      compute.start({ ...lasting, ...handed, ...variables, run: { ...spec.run, env } }, fence, signal),
    )
    parts.log?.info(lineOf(fence.app, spec), spec.task ? "a task was started" : "an instance was started")
    await agentState.recordStarted(spec.id)
  }

  const remove = async (id: string): Promise<void> => {
    await secrets.forget(id)
    await compute.forget(id)
    await agentState.recordStopped(id)
    await configurations.withdraw(id)
  }

  const tasks = await Tasks.open({
    ...parts,
    start: startOne,
    wasStarted: (id) => agentState.wasStarted(id),
    remove,
    ended: () => changeSignal.notify(),
  })
  const allJobs = (): readonly AgentJob[] => [...jobs.list(), ...tasks.list()]
  const isInstance = ({ id }: RunningInstance): boolean => !tasks.has(id)
  const listInstances = async (signal: AbortSignal): Promise<readonly RunningInstance[]> =>
    (await compute.list(signal)).filter(isInstance)

  const describe = (running: RunningInstance): AgentInstance => {
    const known = agentState.spec(running.id)
    const base = {
      id: running.id,
      app: known?.app ?? "",
      address: running.address,
      startedAt: running.startedAt,
      memory: running.memory,
      cpuSeconds: running.cpuSeconds,
      differences: running.differences,
      ...warningsField(running.warnings),
    }
    if (running.state === "ended" || !known) {
      // A serving instance may be terminating, so its traffic is moved immediately.
      if (probes.has(running.id)) changeSignal.notify()
      probes.get(running.id)?.stop()
      const wasWatched = probes.delete(running.id)
      const because = outOfMemory.get(running.id) ?? exitReasons.of(running)
      if (wasWatched && known && !stopping.has(running.id))
        parts.log?.warn(
          lineOf(known.app, known.spec),
          `an instance exited unexpectedly: ${because ?? running.exit?.because}`,
        )
      const exit = running.exit && because ? { ...running.exit, because } : running.exit
      return { ...base, state: "ended", exit, probe: undefined }
    }
    // On a virtual machine that boots first, the address is known only after the start.
    if (running.address === undefined)
      return { ...base, state: "starting", exit: undefined, probe: undefined }
    const probe =
      probes.get(running.id) ?? new Probe(running.address, known.spec.run, clock, () => changeSignal.notify())
    probes.set(running.id, probe)
    watchMemory(running, known.spec)
    const { ready, everReady, said } = probe.health
    return {
      ...base,
      state: ready ? "ready" : everReady ? "unready" : "starting",
      exit: undefined,
      probe: said,
    }
  }

  /** Stops an instance that exceeds its memory, before its neighbours are harmed. */
  const watchMemory = (running: RunningInstance, spec: InstanceSpec): void => {
    const reason = memoryExceeded(running.memory, spec.run.memory)
    if (reason === undefined || outOfMemory.has(running.id)) return
    outOfMemory.set(running.id, reason)
    // If the instance could not be stopped, the next poll tries again.
    compute.stop(running.id, 0, AbortSignal.timeout(10_000)).catch(() => outOfMemory.delete(running.id))
  }

  const releasedThere = async (id: string, signal: AbortSignal): Promise<boolean> =>
    agentState.wasReleased(id) || (await router.state(signal)).released.includes(id)

  const runningIds = (instances: readonly RunningInstance[]): readonly string[] => [
    ...instances.flatMap(({ id, state }) => (state === "running" ? [id] : [])),
    ...(groups?.running ?? []),
  ]

  const observe = async (signal: AbortSignal): Promise<Observed> => {
    const [running, managed, reported, seen] = await Promise.all([
      listInstances(signal),
      groups?.observe(signal),
      // Capacity is optional: without a response, the report leaves it out.
      compute.capacity?.(signal).catch(() => ({})),
      router.state(signal).then(
        (state): { state: RouterState | undefined; problem: string | undefined } => ({
          state,
          problem: routerProblem(state),
        }),
        (error: unknown) => ({
          state: undefined,
          problem: errorText(error),
        }),
      ),
    ])
    await exitReasons.readLogs(running)
    const instances = [...running.map(describe), ...(managed?.instances ?? [])]
    const disk = statfsSync(dir)
    return {
      server: parts.server,
      at: clock.now(),
      instances: await Promise.all(instances.map((instance) => secrets.masked(instance))),
      ...(managed && { groups: managed.groups, runsTests: compute.runsTests }),
      jobs: allJobs(),
      router: seen.state,
      routerProblem: seen.problem,
      diskFree: disk.bavail * disk.bsize,
      capacity: limitedTo(parts.mostInstances, runningIds(running).length, reported ?? machineCapacity()),
      version: parts.version,
      pid: process.pid,
      ...warningsField(compute.warnings?.()),
    }
  }

  // Memory and logs are checked even when no control plane is polling.
  const checkInstances = (): void => {
    const signal = AbortSignal.timeout(5_000)
    void Promise.all([compute.list(signal), groups?.observe(signal)])
      .then(([all]) => {
        all.filter(isInstance).forEach(describe)
        if (!compute.continuesLogs) logs.apply(runningIds(all), clock.now())
      })
      .catch(() => undefined)
  }
  const instanceIds = async () => (await compute.list(AbortSignal.timeout(5_000))).map(({ id }) => id)
  const checkTimer = setInterval(checkInstances, 500)
  let begins: NodeJS.Timeout | undefined
  /** Checks a new instance's health soon after its start, without waiting for the next poll. */
  const checkSoon = (): void => {
    begins ??= setTimeout(() => {
      begins = undefined
      checkInstances()
    }, 20)
  }

  return {
    server: parts.server,
    async fence(app, epoch, signal) {
      const refusal = forbidden(dir) ?? agentState.reasonToRefuse(app, epoch)
      if (refusal !== undefined) return refused(refusal)
      const applied = await router.fence(app, epoch, signal)
      if (applied.kind === "refused") return refused(applied.because)
      await agentState.recordEpoch(app, epoch)
      return { kind: "done" }
    },
    observe: async (apps, signal) => about(new Set(apps), await observe(signal)),
    async news(since, signal, within = 0) {
      if (within > 0) await changeSignal.waitForChange(changes.countAt(since), within, signal)
      const { count } = changeSignal
      return changes.since(since, await observe(signal), count)
    },
    putSource: (fence, commit, tar) =>
      guarded(fence, async () => {
        await jobs.putSource(fence.app, commit, tar)
        return { kind: "done" }
      }),
    hasArtifact: async (digest) => (await parts.transfer?.has(digest)) ?? false,
    async getArtifact(digest, _signal, lean) {
      if (!parts.transfer)
        throw new Error("this server does not transfer artifacts; use the same --compute on all servers")
      return parts.transfer.pack(digest, lean)
    },
    putArtifact: (fence, digest, tar) =>
      guarded(fence, () =>
        turns.run(digest, async () => {
          if (!parts.transfer)
            return refused(
              "this server does not accept artifacts from other servers; use the same --compute on all servers",
            )
          if (await parts.transfer.has(digest)) tar.resume()
          else
            try {
              await parts.transfer.unpack(digest, tar)
            } catch (error) {
              if (error instanceof NotFetched) return { ...refused(error.message), code: "not-fetched" }
              throw error
            }
          await agentState.addOwner(fence.app, [digest])
          return { kind: "done" }
        }),
      ),
    async keepArtifacts(fence, keep) {
      const refusal = forbidden(dir) ?? agentState.reasonToRefuse(fence.app, fence.epoch)
      if (refusal !== undefined) return refused(refusal)
      await agentState.recordEpoch(fence.app, fence.epoch)
      if (!parts.transfer) return refused("this server does not remove artifacts")
      if (jobs.list().some(({ app, state }) => app === fence.app && state === "running"))
        return refused(
          `a job for ${fence.app} is still running on this server and may need its artifacts; retry when it finishes`,
        )
      return prune(
        {
          agentState,
          clock,
          artifacts: parts.transfer,
          isInGroup: (digest) => groups?.uses(digest) ?? false,
        },
        fence.app,
        keep === "nothing" ? [] : keep,
      )
    },
    runJob: (fence, job, url) =>
      guarded(fence, async () => {
        if (job.kind === "task")
          return turns.run(job.id, async () => {
            const problem = isEnding ? "the agent is shutting down" : await tasks.run(fence, job)
            return problem === undefined ? { kind: "done" } : refused(`on server ${parts.server}, ${problem}`)
          })
        if (await jobs.needsSource(fence.app, job))
          return {
            ...refused(`${parts.server} no longer has the files that the test needs`),
            code: "no-source",
          }
        const problem = await jobs.run(fence.app, job, url)
        return problem === undefined ? { kind: "done" } : refused(`on server ${parts.server}, ${problem}`)
      }),
    stopTask: (fence, job, reason) =>
      guarded(fence, async () => {
        const problem = tasks.cancel(fence.app, job, reason)
        return problem === undefined ? { kind: "done" } : refused(problem)
      }),
    session: (job, request) => tasks.exchange(job, request),
    startInstance: (fence, spec, signal) =>
      guarded(fence, () =>
        turns.run(spec.id, async () => {
          if (isEnding)
            return refused(
              `the agent on ${parts.server} is shutting down and cannot start new work; retry after it has restarted`,
            )
          if (agentState.wasReleased(spec.id))
            return refused(`${spec.id} was released; instance IDs cannot be reused`)
          if (agentState.wasStarted(spec.id)) {
            const known = (await compute.list(signal)).some((running) => running.id === spec.id)
            const runs = agentState.spec(spec.id)?.spec.digest
            if (known && runs !== undefined && runs !== spec.digest)
              return refused(`${spec.id} runs another artifact, ${runs}; instance IDs cannot be reused`)
            return known
              ? { kind: "done" }
              : refused(
                  `${spec.id} has already exited; instance IDs cannot be reused; start a new instance instead`,
                )
          }
          const full = await reserveCapacity(spec.id, signal)
          if (full !== undefined) return capacityProblem(full)
          try {
            await startOne(fence, spec, signal)
            checkSoon()
            return { kind: "done" }
          } catch (error) {
            if (error instanceof InsufficientCapacity) return capacityProblem(error.message)
            throw error
          } finally {
            starting.delete(spec.id)
          }
        }),
      ),
    stopInstance: (fence, id, grace, signal) =>
      guarded(fence, () =>
        turns.run(id, async () => {
          if (agentState.spec(id) && agentState.spec(id)?.app !== fence.app)
            return refused(`${id} belongs to another application`)
          if (!(await releasedThere(id, signal)))
            return refused(`${id} is not released by the router and may still be serving requests`)
          stopping.add(id)
          const known = agentState.spec(id)
          await compute.stop(id, grace, AbortSignal.timeout(grace + 10_000))
          if (known) parts.log?.info(lineOf(known.app, known.spec), "an instance was stopped")
          await remove(id)
          probes.get(id)?.stop()
          probes.delete(id)
          stopping.delete(id)
          outOfMemory.delete(id)
          return { kind: "done" }
        }),
      ),
    ...(groups && {
      applyGroup: (fence, spec, signal) =>
        guarded(fence, () =>
          turns.run(spec.id, async () =>
            isEnding
              ? refused(`the agent on ${parts.server} is shutting down`)
              : groups.apply(fence, spec, signal),
          ),
        ),
      removeGroup: (fence, id, reason, signal) =>
        guarded(fence, () => turns.run(id, () => groups.remove(fence, id, reason, signal))),
    }),
    async setRoutes(fence, routes, signal) {
      const refusal = forbidden(dir) ?? agentState.reasonToRefuse(fence.app, fence.epoch)
      if (refusal !== undefined) return { kind: "refused", code: "stale", because: refusal }
      await agentState.recordEpoch(fence.app, fence.epoch)
      return router.setRoutes(fence, routes, signal)
    },
    async releaseInstance(fence, id, drain, signal) {
      const refusal = forbidden(dir) ?? agentState.reasonToRefuse(fence.app, fence.epoch)
      if (refusal !== undefined) return refused(refusal)
      await agentState.recordEpoch(fence.app, fence.epoch)
      const response = await router.release(fence, id, drain, signal)
      if (response.kind === "released") await agentState.recordReleased(id)
      return response
    },
    counters: async (apps, signal) => countersAbout(new Set(apps), await router.counters(signal, apps)),
    accessLog: router.accessLog,
    exportCertificates: async (signal) => (await router.exportCertificates?.(signal)) ?? {},
    async importCertificates(bundle, signal) {
      const refusal = forbidden(dir)
      if (refusal !== undefined) throw new Error(refusal)
      await router.importCertificates?.(bundle, signal)
    },
    async log(of, from, limit) {
      const id = "job" in of ? of.job : of.instance
      const ended =
        "job" in of
          ? allJobs().find((job) => job.id === id)?.state !== "running"
          : agentState.spec(id) === undefined && !groups?.running.includes(id)
      const path = tasks.readableLog(id)
      const mask = await secrets.maskOf(id)
      const chunk =
        path === undefined ? undefined : await readLog(path, from, Math.min(limit, 256 * 1024), ended, mask)
      const stale = compute.logProblem?.(id)
      return chunk && stale !== undefined ? { ...chunk, stale } : chunk
    },
    async close() {
      clearInterval(checkTimer)
      clearTimeout(begins)
      for (const probe of probes.values()) probe.stop()
      groups?.close()
      await tasks.close()
      await Promise.all([jobs.stop(), configurations.close()])
    },
    instanceIds,
    async lastInstances() {
      isEnding = true
      const timeoutSignal = new AbortController()
      await Promise.race([
        Promise.allSettled([turns.idle(), tasks.cancelAll("killed by immunity agent stop")]),
        clock.sleep(longestStart, timeoutSignal.signal),
      ])
      timeoutSignal.abort()
      return instanceIds()
    },
  }
}

const warningsField = (warnings: readonly string[] = []): Pick<Observed, "warnings"> =>
  warnings.length > 0 ? { warnings } : {}

/** The fields of a log line about an instance. */
const lineOf = (app: string, { release, region, id }: Pick<InstanceSpec, "release" | "region" | "id">) => ({
  release,
  app,
  region,
  instance: id,
})

/** Router problems that need an operator. */
function routerProblem({ degraded, certificateTroubles = [] }: RouterState): string | undefined {
  const all = [degraded, ...certificateTroubles.map(({ problem }) => problem)]
  return all.filter((one) => one !== undefined).join("; ") || undefined
}

const refused = (because: string): { readonly kind: "refused"; readonly because: string } => ({
  kind: "refused",
  because,
})

const capacityProblem = (because: string): AgentResult => ({ kind: "refused", because, code: "no-room" })

const forbidden = (dir: string): string | undefined =>
  existsSync(join(dir, killSwitchFile))
    ? `the kill switch is set on this server; remove ${killSwitchFile} to allow changes`
    : undefined
