import { existsSync } from "node:fs"
import { basename, dirname, join, resolve } from "node:path"
import { artifactFolder } from "../agent/artifacts/artifacts.ts"
import { processSandbox } from "../agent/jobs/confine.ts"
import { replicaRouter } from "../agent/routers/replica-router.ts"
import { openRouterSet } from "../agent/routers/router-set.ts"
import { type RunAgent, runAgent } from "../agent/run-agent.ts"
import { joinFleet, joinOnce, readIdentity } from "../agent/trust/identity.ts"
import type { GatewayMetrics } from "../core/model/policy.ts"
import { BackupScheduler } from "../data/backup/scheduler.ts"
import { serviceServer } from "../data/services/service-server.ts"
import { openServices } from "../data/services/services.ts"
import type { ComputeChoice } from "../installation/compute-choice.ts"
import { containerProviders } from "../installation/container-providers.ts"
import { agentFolderMode, engineFile, keyIn, makeFolder, ownArgv, toolPath } from "../installation/folders.ts"
import { engineSocket, localProviders } from "../installation/local-providers.ts"
import { refusePendingRestore } from "../installation/locations.ts"
import { recordPlatform } from "../installation/platform-record.ts"
import { writeAtomically } from "../lib/atomic-file.ts"
import { dataDir } from "../lib/data-folder.ts"
import { errorText } from "../lib/error-text.ts"
import { exit, Stop } from "../lib/exit.ts"
import { program } from "../lib/version.ts"
import type { Builder } from "../ports/builder.ts"
import type { RouterConnection } from "../ports/router.ts"
import type { JobPriority } from "../ports/sandbox.ts"
import type { ServerAccess } from "../preflight/throwaway/lend-artifact.ts"
import { machineImageBuilder, processBuilder } from "../providers/builder/index.ts"
import { systemClock } from "../providers/clock/system.ts"
import {
  clusterApi,
  dockerfileUnsupported,
  kubernetesCompute,
  openAccess,
  scriptCompute,
} from "../providers/compute/index.ts"
import { gatewayCounters, presetCounters } from "../providers/metrics/index.ts"
import { routers } from "../providers/router/index.ts"
import { logTo } from "../telemetry/log.ts"
import { type AgentPod, openAgentPod } from "./agent-pod.ts"

export type AgentOptions = {
  readonly dir: string
  readonly compute: ComputeChoice
  /** Maximum instances that may run on this server. */
  readonly mostInstances?: number | undefined
  readonly jobSlots?: number | undefined
  readonly jobPriority?: JobPriority | undefined
  readonly routerDir?: string | undefined
  readonly server?: string | undefined
  /** False: systemd, or another supervisor, starts the router. */
  readonly supervise?: boolean | undefined
  /** The folder with its certificate, when it runs as a pod of the Helm chart. */
  readonly inCluster?: string | undefined
}

/** Lets this machine join a control plane, then runs its agent. */
export async function joinAndStart(options: {
  readonly dir: string
  readonly to: string
  readonly token: string
  readonly address: string
  readonly compute: ComputeChoice
  readonly mostInstances?: number | undefined
  readonly jobSlots?: number | undefined
  readonly jobPriority?: JobPriority | undefined
  readonly inCluster?: string | undefined
}): Promise<void> {
  const pod = await podOf(options)
  makeFolder(resolve(options.dir), agentFolderMode())
  const identity = await (pod ? joinOnce : joinFleet)(options.dir, {
    control: options.to,
    token: options.token,
    address: options.address,
  }).catch(async (error: unknown) => {
    await pod?.close()
    throw new Stop(exit.refused, errorText(error))
  })
  process.stdout.write(
    `${identity.server} has joined ${identity.control} and is listening on ${identity.address}. To restart it later, run: immunity agent --dir ${options.dir}\n`,
  )
  const { dir, compute, mostInstances, jobSlots, jobPriority } = options
  await runWith({ dir, compute, mostInstances, jobSlots, jobPriority }, pod)
}

const podOf = async ({ dir, compute, inCluster }: AgentOptions): Promise<AgentPod | undefined> =>
  inCluster === undefined ? undefined : openAgentPod(dir, compute, inCluster)

/** Builds an agent from its providers and runs it until the process is told to exit. */
export const startAgent = async (options: AgentOptions): Promise<void> =>
  runWith(options, await podOf(options))

async function runWith(options: AgentOptions, pod: AgentPod | undefined): Promise<void> {
  const identity = await readIdentity(options.dir)
  const { routerDir } = pod ?? options
  if (!identity && routerDir === undefined)
    throw new Stop(
      exit.usage,
      `${options.dir} contains no server identity; run immunity agent join first, or pass --router-dir to run a local agent with a router`,
    )
  const dir = resolve(options.dir)
  refusePendingRestore(identity ? dir : dirname(dir))
  makeFolder(dir, agentFolderMode())
  for (const own of ["artifacts", "jobs", "logs", "sources"]) makeFolder(join(dir, own), 0o700)
  recordPlatform(dir, options.compute)
  const path = toolPath()
  const { loadBalancer, ...providers } = await providersFor(
    options.compute,
    options.dir,
    path,
    identity && hostOf(identity.address),
  )
  await runAgent({
    server: identity?.server ?? options.server ?? "local",
    identity,
    network: pod?.network,
    version: program,
    mostInstances: options.mostInstances,
    jobSlots: options.jobSlots,
    jobPriority: options.jobPriority,
    dir: options.dir,
    clock: systemClock,
    // Under a supervisor this is agent.log, or the journal of systemd.
    log: logTo(process.stdout.fd),
    sandbox: processSandbox,
    ...providers,
    ...throwawayUsers(options),
    ...servicesOf(options),
    openBackups: pod ? undefined : (changed) => BackupScheduler.open(dir, options.compute, changed),
    routing:
      identity || routerDir === undefined
        ? replicaIn(routerDir ?? join(dir, "router"), options, pod)
        : routingIn(routerDir, options, loadBalancer, pod),
    path,
  })
  await pod?.close()
  // Open streams of instances would keep the process alive, but the agent's own work is done.
  process.exit(0)
}

function servicesOf({ dir, compute }: AgentOptions): Pick<RunAgent, "openServices"> {
  if (compute.kind !== "process" && compute.kind !== "docker") return {}
  const server = { ...serviceServer(dir, compute.socket), runsContainers: compute.kind === "docker" }
  return { openServices: (changed) => openServices({ ...server, changed }) }
}

/** Each is loaded only when a job needs it. */
function throwawayUsers({
  dir,
  compute,
  jobPriority = "low",
}: AgentOptions): Pick<RunAgent, "explorer" | "dataJobRunner" | "protectionRunner"> {
  if (compute.kind !== "process" && compute.kind !== "docker") return {}
  const access = async (): Promise<ServerAccess> => ({
    artifactsIn: resolve(dir),
    engine: await engineSocket(compute.socket),
    // The data folder lies above that of a local agent.
    hidden: [dataDir(), basename(resolve(dir)) === "agent" ? dirname(resolve(dir)) : resolve(dir)],
  })
  return {
    async explorer(spec, options) {
      const { explore } = await import("../preflight/exploration/explore.ts")
      return explore(spec, { ...options, ...(await access()), priority: jobPriority })
    },
    async dataJobRunner(job, context) {
      const { runDataJob } = await import("../preflight/migration/run-data-job.ts")
      // Users may be waiting for a restore or a bridge.
      const priority = job.kind === "migration-trial" ? jobPriority : "normal"
      return runDataJob(job, { ...context, ...(await access()), priority })
    },
    async protectionRunner(check, context) {
      const { checkProtection } = await import("../preflight/migration/check-protection.ts")
      return checkProtection(check, { ...context, ...(await access()) })
    },
  }
}

type Providers = Pick<RunAgent, "artifacts" | "runtimes" | "transfer" | "builder" | "compute"> & {
  readonly loadBalancer?: RouterConnection
}

async function providersFor(
  choice: ComputeChoice,
  dir: string,
  path: string,
  host: string | undefined,
): Promise<Providers> {
  if (choice.kind === "process")
    return localProviders({ dir, path, host, socket: choice.socket, registry: choice.registry })
  const [clock, sandbox] = [systemClock, processSandbox]
  const artifacts = artifactFolder(join(dir, "artifacts"))
  if (choice.kind === "aws") {
    const { awsProviders } = await import("../providers/aws/index.ts")
    const { compute, router: loadBalancer } = awsProviders({
      dir: join(dir, "aws"),
      clock,
      artifactAt: artifacts.at,
      regions: choice.regions,
      owner: choice.owner ?? keyIn(dir),
      pollInterval: choice.pollSeconds * 1_000,
    })
    const builder = withoutDockerfiles(machineImageBuilder({ sandbox, artifacts, path }), choice.kind)
    return { artifacts, transfer: artifacts, builder, compute, loadBalancer }
  }
  if (choice.kind === "script") {
    const driver = { file: choice.driver, dir: join(dir, "driver"), path }
    return {
      artifacts,
      transfer: artifacts,
      builder: withoutDockerfiles(processBuilder({ sandbox, artifacts, path }), choice.kind),
      compute: scriptCompute({ dir, driver, clock, artifactAt: artifacts.at, host }),
    }
  }
  const { socket, registry } = choice
  // For `immunity doctor`, which has no flags that name the engine.
  if (choice.kind === "docker") await writeAtomically(join(dir, engineFile), socket)
  const { trees, transfer, builder, compute, images, addressOf } = await containerProviders({
    dir,
    socket,
    registry,
    artifacts,
    path,
    host,
  })
  if (choice.kind === "docker") return { artifacts: trees, transfer, builder, compute }
  return {
    artifacts: trees,
    transfer,
    builder: withoutDockerfiles(builder, choice.kind),
    compute: kubernetesCompute({
      dir,
      api: clusterApi(await openAccess(choice)),
      clock,
      key: keyIn(dir),
      imageAt: addressOf,
      workingFolderOf: async (digest, signal) => (await images.image(digest, signal))?.workingFolder,
      podFields: choice.podFields ?? false,
    }),
  }
}

/** For servers that cannot run an image as its Dockerfile says. */
const withoutDockerfiles = (builder: Builder, compute: "kubernetes" | "aws" | "script"): Builder => ({
  build: async (spec, log, signal) =>
    spec.dockerfile === undefined && spec.images === undefined
      ? builder.build(spec, log, signal)
      : { kind: "failed", because: dockerfileUnsupported(compute, spec.images !== undefined) },
})

const replicaIn = (dir: string, { supervise = true }: AgentOptions, pod?: AgentPod): RunAgent["routing"] => ({
  dir,
  argv: supervise ? ownArgv("router", "--dir", dir) : undefined,
  open: async (start) =>
    pod
      ? replicaRouter(pod.openRouter(), true, start)
      : replicaRouter(routers.embedded({ dir }), existsSync(join(dir, "state.json")), start),
})

function routingIn(
  dir: string,
  { compute, dir: agentDir, supervise = true }: Pick<AgentOptions, "compute" | "dir" | "supervise">,
  loadBalancer: RouterConnection | undefined,
  pod?: AgentPod,
) {
  const [haproxy, gateway] = [join(dir, "haproxy"), join(dir, "gateway")]
  return {
    dir,
    argv: supervise ? ownArgv("router", "--dir", dir) : undefined,
    open: (start: () => void) => {
      start()
      return openRouterSet("embedded", {
        embedded: { open: async () => pod?.openRouter() ?? routers.embedded({ dir }), wasUsed: true },
        haproxy: { open: () => routers.haproxy({ dir: haproxy }), wasUsed: existsSync(haproxy) },
        gateway: { open: () => openGateway(gateway, compute, keyIn(agentDir)), wasUsed: existsSync(gateway) },
        alb: {
          open: async () => loadBalancer ?? Promise.reject(new Error("router: alb requires --compute aws")),
          wasUsed: loadBalancer !== undefined,
        },
      })
    },
  }
}

async function openGateway(dir: string, choice: ComputeChoice, key: string) {
  if (choice.kind !== "kubernetes" || !choice.gateway)
    throw new Error(
      "no gateway is configured on this server; start it with --compute kubernetes and --gateway",
    )
  const [namespace = "", name = "", listener] = choice.gateway.gateway.split("/")
  const api = clusterApi(await openAccess(choice))
  const direct = gatewayCounters(choice.gateway.metrics, api.namespace)
  const queried = presetCounters(choice.gateway.metrics, api.namespace, process.env.IMMUNITY_METRICS_KEY)
  const counters = (signal: AbortSignal, preset?: GatewayMetrics) =>
    preset ? queried(preset, signal) : direct(signal)
  return routers.gateway({ dir, api, gateway: { namespace, name, listener }, key, counters })
}

const hostOf = (address: string): string => address.slice(0, address.lastIndexOf(":")).replace(/^\[|\]$/g, "")
