import { randomUUID } from "node:crypto"
import { mkdir, rm, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { isListening } from "../lib/is-listening.ts"
import type { TableUpdate } from "../protocol/route-table.ts"
import { maxRequestBytes } from "../protocol/router.ts"
import { accessLogFolder } from "../protocol/router-paths.ts"
import { type BoundMethod, type RpcServer, serveOnSocket } from "../protocol/rpc.ts"
import { CertificateKeeper } from "./control/certificate-keeper.ts"
import { Controller, type SharedAddresses } from "./control/controller.ts"
import { bindControl, bindStats, sizeOf } from "./control/handlers.ts"
import { HealthChecks } from "./control/health-checks.ts"
import { StateFile } from "./control/state-file.ts"
import { type Log, logToStdout } from "./log.ts"
import { defaultLimits, type Limits } from "./proxy/limits.ts"
import { createDataPlane } from "./workers/create-data-plane.ts"
import type { DataPlane } from "./workers/data-plane.ts"
import { maxClientsFor, maxDescriptors } from "./workers/descriptors.ts"
import { tuneGarbageCollector } from "./workers/gc-flags.ts"
import { type InheritedSocket, inheritedSockets } from "./workers/inherited-sockets.ts"
import type { TlsFiles } from "./workers/secure-server.ts"

export type StartRouter = {
  /** The folder of the router's sockets and state. */
  readonly dir: string
  readonly log: Log
  readonly limits?: Partial<Limits> | undefined
  /** The number of processes that carry traffic; 0: this one does. */
  readonly workers?: number | undefined
  /** Set where clients connect with TLS. */
  readonly tls?: TlsFiles | undefined
  /** The addresses of all routes with host names. */
  readonly shared?: SharedAddresses | undefined
  /** Milliseconds without a command until all weight goes to the stable pools; undefined: never. */
  readonly deadMan?: number | undefined
  /** Listening sockets that outlive this process. */
  readonly inherited?: readonly InheritedSocket[] | undefined
  /** The workers outlive this process: they serve until the next router does, and finish their requests. */
  readonly handOver?: boolean | undefined
}

export type RunningRouter = {
  readonly controller: Controller
  readonly dataPlane: DataPlane
  /** The methods of both sockets. */
  readonly methods: readonly BoundMethod[]
  /** Finishes in-flight requests, within the time limit, then ends. */
  readonly stop: () => Promise<void>
  /** Ends immediately like a crash: clients see broken connections. */
  readonly kill: () => Promise<void>
}

/** Starts a router in this process. Throws when another one uses the same folder. */
export async function startRouter(options: StartRouter): Promise<RunningRouter> {
  const { dir, log, workers = 0 } = options
  const control = join(dir, "control.sock")
  await mkdir(dir, { recursive: true, mode: 0o700 })
  if (await isListening(control))
    throw new Error(
      `another router is already listening on ${control}; stop it, or start this router with a different --dir`,
    )
  const requested = { ...defaultLimits, ...options.limits }
  const limits = { ...requested, mostClients: Math.min(requested.mostClients, clientsOf(workers)) }
  const dataPlane = await openDataPlane({ ...options, workers }, limits)
  const health = new HealthChecks((marks) => dataPlane.mark(marks), log)
  // Workers of the router before may still have in-flight requests, for at most this long.
  const releasesAfter = options.handOver ? limits.drain + 1_000 : 0
  const { deadMan, shared } = options
  const file = new StateFile(dir)
  const certificates = new CertificateKeeper(join(dir, "certificates"), log)
  const controller = new Controller({
    file,
    dataPlane,
    health,
    log,
    deadMan,
    releasesAfter,
    shared,
    certificates,
  })
  await controller.boot()
  const stats = bindStats(controller, dataPlane)
  const commands = bindControl(controller, dataPlane, certificates)
  const serve = (path: string, methods: readonly BoundMethod[]): Promise<RpcServer> =>
    serveOnSocket(path, { peer: "router", methods, maxBodyBytes: maxRequestBytes })
  const servers = [await serve(join(dir, "stats.sock"), stats), await serve(control, commands)]
  const pidFile = join(dir, "router.pid")
  await writeFile(pidFile, `${process.pid}\n`)
  const timer = setInterval(() => void controller.checkEverySecond().catch(() => undefined), 1_000)
  const { mostClients } = limits
  log("info", "serving", { dir, pid: process.pid, workers, mostClients, ...sizeOf(controller) })
  if (mostClients < (options.limits?.mostClients ?? 0))
    log("warn", "the connection limit was reduced to fit the open file limit; raise it with ulimit -n", {
      mostClients,
    })
  const end = async (calmly: boolean) => {
    clearInterval(timer)
    const ended = calmly ? dataPlane.drain() : dataPlane.destroy()
    // The sockets close first, so that another router can take over the folder.
    await Promise.all(servers.map((server) => server.close()))
    await rm(pidFile, { force: true })
    // Instances may still change while the last requests are served.
    await Promise.resolve(ended).finally(() => health.stop())
  }
  return {
    controller,
    dataPlane,
    methods: [...commands, ...stats],
    stop: () => end(true),
    kill: () => end(false),
  }
}

/** Accepts only as many clients as the limit of open files in each process can serve. */
const clientsOf = (workers: number): number =>
  maxClientsFor(maxDescriptors() ?? Number.POSITIVE_INFINITY) * Math.max(1, workers)

async function openDataPlane(options: StartRouter, limits: Limits): Promise<DataPlane> {
  const { dir, workers = 0, tls, log, inherited } = options
  const successor = options.handOver ? join(dir, "control.sock") : undefined
  const certificates = join(dir, "certificates")
  const accessLogs = join(dir, accessLogFolder)
  if (workers === 0) return createDataPlane(limits, log, { tls, certificates, accessLogs, inherited })
  // Loaded on demand, so that a router without workers starts faster.
  const { WorkerPool } = await import("./workers/worker-pool.ts")
  const boot = randomUUID()
  return WorkerPool.start({
    size: workers,
    limits,
    tls,
    certificates,
    accessLogs,
    boot,
    log,
    inherited,
    successor,
  })
}

export type RunRouter = Omit<StartRouter, "log"> & {
  /** The fixed table of a standalone router. */
  readonly table?: ((generation: number) => TableUpdate) | undefined
  readonly onServing?: ((router: RunningRouter) => Promise<void>) | undefined
}

/**
 * Runs the router until SIGTERM or SIGINT, finishes in-flight requests, and exits; with `handOver` it exits
 * immediately, and its workers finish. SIGHUP replaces all workers.
 */
export async function runRouter({ table, onServing, ...options }: RunRouter): Promise<void> {
  tuneGarbageCollector()
  const log = logToStdout()
  const ending = new Promise<string>((resolve) => {
    process.once("SIGTERM", resolve)
    process.once("SIGINT", resolve)
  })
  const router = await startRouter({ inherited: inheritedSockets(), ...options, log })
  try {
    if (table) await router.controller.setOwnTable(table)
    await onServing?.(router)
  } catch (error) {
    await router.kill()
    throw error
  }
  process.on("SIGHUP", () => void router.dataPlane.replace().catch(() => undefined))
  log("info", "ending", { signal: await ending })
  if (options.handOver) process.exit(0)
  await router.stop()
  log("info", "ended")
  process.exitCode = 0
}
