import { mkdir } from "node:fs/promises"
import { join } from "node:path"
import { KeyedQueue } from "../lib/serial-queue.ts"
import type { Agent } from "../ports/agent.ts"
import type { AgentContext, AgentParts } from "./agent-context.ts"
import { AgentState } from "./agent-state.ts"
import { artifactCommands } from "./artifacts/artifact-commands.ts"
import { keepRoom } from "./artifacts/keep-room.ts"
import { LostArtifacts } from "./artifacts/lost-artifacts.ts"
import { learnOwners } from "./artifacts/prune.ts"
import { ChangeSignal } from "./change-signal.ts"
import { Explanations } from "./diagnosis/explanations.ts"
import { Fencing } from "./fencing.ts"
import { configVariables } from "./instances/config-variables.ts"
import { Configurations } from "./instances/configurations.ts"
import { instanceCommands } from "./instances/instance-commands.ts"
import { instanceLauncher } from "./instances/instance-launcher.ts"
import { InstanceMonitor } from "./instances/instance-monitor.ts"
import { InstanceSecrets } from "./instances/instance-secrets.ts"
import { ManagedGroups } from "./instances/managed-groups.ts"
import { withServices } from "./instances/with-services.ts"
import type { RunningRegion } from "./jobs/data-jobs.ts"
import { jobCommands } from "./jobs/job-commands.ts"
import { type JobParts, Jobs } from "./jobs/jobs.ts"
import { ProtectionChecks } from "./jobs/protection-checks.ts"
import { RegionMoves } from "./jobs/region-moves.ts"
import { LoadGovernor } from "./load-governor.ts"
import { Overload } from "./overload.ts"
import { queries } from "./queries.ts"
import { routingCommands } from "./routers/routing-commands.ts"
import { Tasks } from "./tasks/tasks.ts"

export type { AgentParts }

/** Maximum wait at shutdown for a start that is in flight. */
const pendingStartTimeoutMs = 10_000

/** The fencing point of one server: executes a few commands, each checked against epochs that are stored on disk. */
export type LocalAgent = Agent & {
  readonly close: () => Promise<void>
  readonly instanceIds: () => Promise<readonly string[]>
  readonly stopServices: () => Promise<void>
  /** Stops all further starts; resolves with the running instances once pending starts are over. */
  readonly lastInstances: () => Promise<readonly string[]>
}

export async function createAgent(parts: AgentParts): Promise<LocalAgent> {
  const { server, compute, router, dir, clock, log } = parts
  await mkdir(join(dir, "logs"), { recursive: true })
  const state = await AgentState.open(dir)
  const changeSignal = new ChangeSignal(clock)
  const changed = (): void => changeSignal.notify()
  const valuesOf = async (id: string): Promise<Readonly<Record<string, string>> | undefined> =>
    (configurations.of(id) ?? (await compute.configurationOf?.(id)))?.values
  async function runningRegions(): Promise<readonly RunningRegion[]> {
    // A crash during a start or a stop can leave the spec of an instance that does not exist.
    const present = await compute.list(AbortSignal.timeout(60_000)).catch(() => undefined)
    const specs = state.specs.filter(({ spec }) => present?.some(({ id }) => id === spec.id) ?? true)
    const pools = new Map(specs.map((one) => [`${one.app} ${one.spec.region} ${one.spec.release}`, one]))
    return Promise.all(
      [...pools.values()].map(async ({ app, spec }) => {
        // The name by which a container knows its service means nothing on the server.
        const here = await services?.connect(app, spec, "agent").catch(() => undefined)
        const variables = {
          ...spec.run.env,
          ...(await valuesOf(spec.id)),
          ...configVariables(here?.configuration),
        }
        return { app, region: spec.region, variables }
      }),
    )
  }
  async function instanceMemory(app: string): Promise<number> {
    const running = await compute.list(AbortSignal.timeout(5_000)).catch(() => [])
    return Math.max(0, ...running.map(({ id, memory = 0 }) => (state.spec(id)?.app === app ? memory : 0)))
  }
  const lostArtifacts = new LostArtifacts(state, parts.transfer)
  const recoverArtifact: JobParts["recoverArtifact"] = async (digest, signal) =>
    (await parts.transfer?.has(digest)) || ((await context.backups?.restoreRelease(digest, signal)) ?? false)
  const jobs = await Jobs.open(
    {
      ...parts,
      runningRegions,
      instanceMemory,
      recoverArtifact,
      hasArtifacts: (app) => state.ownedBy(app).length > 0,
    },
    (app, digest) => {
      lostArtifacts.found(digest)
      return state.addOwner(app, [digest])
    },
    changed,
  )
  await learnOwners(state, jobs, parts.transfer)
  const configurations = await Configurations.open(dir)
  const secrets = new InstanceSecrets({
    logs: join(dir, "logs"),
    state,
    recover: valuesOf,
  })
  const groups =
    compute.groups &&
    new ManagedGroups({
      platform: compute.groups,
      router,
      clock,
      explanations: new Explanations({ dir, secrets, compute, clock }),
      secrets,
      changed,
    })
  const launcher = instanceLauncher({ compute, state, secrets, log }, configurations)
  const tasks = await Tasks.open({
    ...parts,
    ...launcher,
    wasStarted: (id) => state.wasStarted(id),
    ended: changed,
  })
  const services = await parts.openServices?.(changed)
  const fencing = new Fencing(dir, state)
  const queue = new KeyedQueue()
  const shutdown = new AbortController()
  const context: AgentContext = {
    ...parts,
    state,
    fencing,
    changeSignal,
    governor: new LoadGovernor(clock),
    overload: new Overload(clock),
    secrets,
    jobs,
    lostArtifacts,
    tasks,
    protectionChecks: new ProtectionChecks({
      check: (app, check, signal) => jobs.checkProtection(app, check, signal),
      isUsingData: () => jobs.hasDataJob || tasks.hasReleaseCommand,
    }),
    backups: await parts.openBackups?.(changed),
    services,
    regionMoves: new RegionMoves({ ...parts, services, changed, shutdown: shutdown.signal }),
    groups,
    queue,
    shutdown: shutdown.signal,
  }
  const monitor = new InstanceMonitor(context)
  const roomKeeping = keepRoom(context)
  const instanceIds = async (): Promise<readonly string[]> =>
    (await compute.list(AbortSignal.timeout(5_000))).map(({ id }) => id)

  const methods = {
    ...queries(context, monitor),
    ...instanceCommands(context, launcher, monitor),
    ...jobCommands(context),
  }

  return {
    server,
    ...methods,
    ...withServices(context, methods),
    ...artifactCommands(context),
    ...routingCommands(context),
    instanceIds,
    stopServices: async () => context.services?.stopAll(),
    async lastInstances() {
      shutdown.abort()
      const timer = new AbortController()
      await Promise.race([
        Promise.allSettled([queue.idle(), tasks.cancelAll("killed by immunity agent stop")]),
        clock.sleep(pendingStartTimeoutMs, timer.signal),
      ])
      timer.abort()
      return instanceIds()
    },
    async close() {
      monitor.close()
      lostArtifacts.close()
      roomKeeping[Symbol.dispose]()
      context.backups?.close()
      groups?.close()
      await tasks.close()
      await Promise.all([jobs.stop(), configurations.close(), context.services?.close()])
    },
  }
}
