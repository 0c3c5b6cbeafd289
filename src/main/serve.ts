import { openSync, writeFileSync } from "node:fs"
import { hostname } from "node:os"
import { join } from "node:path"
import { pages } from "../../web/pages.tsx"
import { connectAgent, connectRemoteAgent } from "../agent/client.ts"
import { socketPath } from "../agent/server.ts"
import { supervise } from "../agent/supervise.ts"
import { pushToken } from "../api/access.ts"
import { createApi } from "../api/server.ts"
import { exposureOf } from "../auth/exposure.ts"
import { peopleIn } from "../auth/users.ts"
import { pinsProblem, readPolicy } from "../config/read-policy.ts"
import { defaultPace, type Pace } from "../engine/dependencies.ts"
import { createEngine, type Engine } from "../engine/engine.ts"
import { FalseAlarmBudget } from "../engine/false-alarm-budget.ts"
import { keepRunning } from "../engine/keep-running.ts"
import { earnAutomation } from "../engine/learning/earn-automation.ts"
import { Histories } from "../engine/learning/histories.ts"
import { reservingRollbackHooks } from "../engine/rollback-hooks.ts"
import { chart } from "../installation/chart/names.ts"
import { readPodCredentials } from "../installation/chart/pod-credentials.ts"
import { type ComputeChoice, computeFlags } from "../installation/compute-choice.ts"
import { foldersIn, ownArgv, secretsKeyIn, tokenIn, webhookSecretIn } from "../installation/folders.ts"
import { gitHostOf, gitToken } from "../installation/git-hosts.ts"
import { startHousekeeping } from "../installation/housekeeping.ts"
import { watchKillSwitch } from "../installation/kill-switch.ts"
import { metricKey } from "../installation/metric-keys.ts"
import { shareSettings } from "../installation/shared-settings/share-settings.ts"
import { webhookAddress, webhookKey } from "../installation/webhooks.ts"
import { errorText } from "../lib/error-text.ts"
import { exit, Stop } from "../lib/exit.ts"
import { program, version } from "../lib/version.ts"
import type { Agent } from "../ports/agent.ts"
import { systemClock } from "../providers/clock/system.ts"
import { metricsSources, pushMetrics } from "../providers/metrics/index.ts"
import { presetSource } from "../providers/metrics/preset-source.ts"
import { webhookHooks } from "../providers/notify/hook.ts"
import { channels } from "../providers/notify/index.ts"
import { aesSealer } from "../providers/sealer/index.ts"
import { sources } from "../providers/source/index.ts"
import { openSharedStore, openStore } from "../store/store.ts"
import { Durations, timed } from "../telemetry/durations.ts"
import { logEvents } from "../telemetry/event-log.ts"
import { exportTraces } from "../telemetry/export-traces.ts"
import { logTo } from "../telemetry/log.ts"
import { collectorIn } from "../telemetry/otlp.ts"
import { telemetry } from "../telemetry/telemetry.ts"
import { TrafficRecorder } from "../telemetry/traffic-recorder.ts"
import { failpoints } from "./failpoints.ts"
import { collectGarbageLess } from "./gc-flags.ts"
import { reportLocalAgentProblems } from "./local-agent-problems.ts"
import { openServers } from "./servers.ts"
import { stateCodeHash } from "./state-code-hash.ts"

export type ServeOptions = {
  readonly dir: string
  /** A `postgres://` URL shared by several control planes. Defaults to a private SQLite file in `dir`. */
  readonly db?: string | undefined
  /** The data folder of this machine's agent and its router, when several control planes share them. */
  readonly agentDir?: string | undefined
  /** The shared token of a group of control planes; by default a file in `dir`. */
  readonly tokenFile?: string | undefined
  /** The key that seals secrets in configurations; by default a file in `dir`. */
  readonly secretsKeyFile?: string | undefined
  /** Shares users, tokens, webhooks, keys and joined servers with the other control planes of `db`. */
  readonly shareSettings?: boolean | undefined
  /** The folder with its certificate, when it runs as a pod of the Helm chart. */
  readonly inCluster?: string | undefined
  readonly host: string
  /** 0 stands for any free port. */
  readonly port: number
  /** The public URL of the web UI. Defaults to the listen address. */
  readonly publicUrl?: string | undefined
  /** How instances run on this machine; by default as plain processes. */
  readonly compute?: ComputeChoice
  /** Maximum instances that may run on this machine. */
  readonly mostInstances?: number | undefined
  /** False alarms that all applications together may expect in thirty days. */
  readonly falseAlarms?: number | undefined
  /** False: systemd, or another supervisor, starts the agent. */
  readonly supervise?: boolean | undefined
  /** `host:port` where other servers join. */
  readonly agents?: string | undefined
  /** The URL at which other servers reach `agents`, if it differs. */
  readonly agentsUrl?: string | undefined
  readonly pace?: Partial<Pace>
  readonly quiet?: boolean
}

export type Served = { readonly url: string; readonly token: string; readonly stop: () => Promise<void> }

/** Starts the control plane; the agent and its router are separate processes and outlive it. */
export async function serve(options: ServeOptions): Promise<Served> {
  const isOnNetwork = !["127.0.0.1", "::1", "localhost"].includes(options.host)
  if (isOnNetwork && options.inCluster === undefined) {
    throw new Stop(
      exit.settings,
      `--host ${options.host}: only loopback addresses are served without TLS; use a TLS reverse proxy for remote access`,
    )
  }
  if (options.db !== undefined && !/^postgres(ql)?:\/\//.test(options.db))
    throw new Stop(exit.usage, "--db (or IMMUNITY_DB) must be a database URL that starts with postgres://")
  if (options.shareSettings && options.db === undefined)
    throw new Stop(exit.usage, "--share-settings requires a PostgreSQL database; set --db or IMMUNITY_DB")
  const agentPod = options.inCluster === undefined ? undefined : connectAgentPod(options.inCluster)
  const folders = foldersIn(options.dir, options)
  const collector = collectorOf(process.env)
  const token = tokenIn(folders)
  webhookSecretIn(folders)
  const users = peopleIn(folders.access, token)
  // Detect a corrupt file at startup instead of at the first sign-in.
  users.known()
  const publicUrl = (): string => options.publicUrl ?? ownUrl()
  const exposure = exposureOf(folders, options.publicUrl, isOnNetwork)
  writeFileSync(folders.pushToken, `${pushToken(token)}\n`, { mode: 0o600 })
  const clock = systemClock
  const logFile = join(folders.root, "serve.log")
  const log = logTo(openSync(logFile, "a"), options.quiet ? "error" : "info")
  const points = failpoints()
  const onPersisted = points?.onPersisted
  const store =
    options.db === undefined
      ? await openStore({ path: folders.store, clock, onPersisted, stateCodeHash: stateCodeHash() })
      : await openSharedStore({
          url: options.db,
          holder: folders.store,
          clock,
          onPersisted,
          stateCodeHash: stateCodeHash(),
        })
  const sealer = aesSealer({ whose: folders.secretsKey, key: () => secretsKeyIn(folders) })
  const sharing = options.shareSettings
    ? await shareSettings({ folders, stored: store.settings, sealer, clock, log }).catch(
        async (error: unknown) => {
          await store.close()
          throw new Stop(exit.settings, `--share-settings: ${errorText(error)}`)
        },
      )
    : undefined
  const closeStore = async (): Promise<void> => {
    await sharing?.close()
    await store.close()
  }
  const ending = new AbortController()
  /** Ends at once: the store failed or was changed, so no further decision could be trusted. */
  const end = (error: Error): void => {
    log.fatal({}, error.message)
    process.stderr.write(`immunity: ${error.message}\n`)
    process.exit(exit.broken)
  }
  const house = startHousekeeping(store, clock, log, ending.signal, end, logFile)
  const killFile = join(folders.root, "kill-switch")
  const killSwitch = await watchKillSwitch(store.killSwitch, killFile, clock, log, ending.signal)
  const agentSocket = socketPath(folders.agent)
  const agentArgv = ownArgv(
    ...["agent", "--dir", folders.agent, "--router-dir", folders.router],
    ...computeFlags(options.compute),
    ...(options.mostInstances === undefined ? [] : ["--most-instances", String(options.mostInstances)]),
  )
  const agent = agentPod ?? connectAgent({ server: "local", socketPath: agentSocket })
  const agents = new Map<string, Agent>([["local", points?.around(agent) ?? agent]])
  const servers = await openServers({
    folder: folders.servers,
    listen: options.agents,
    url: options.agentsUrl,
    synchronize: sharing?.synchronize,
    clock,
    log,
    agents,
  }).catch(async (error: NodeJS.ErrnoException) => {
    ending.abort()
    await Promise.all([house.finished, killSwitch.finished])
    await closeStore()
    const taken = error.code === "EADDRINUSE" || error.code === "EADDRNOTAVAIL"
    throw taken
      ? new Stop(
          exit.broken,
          `--agents ${options.agents}: ${error.message}; choose an unused listen address on this machine`,
        )
      : error
  })
  const push = pushMetrics()
  const keyOf = (name: string, url: string): string => metricKey(folders, name, url)
  const source = sources.git({ dir: folders.git, tokenOf: (url) => gitToken(folders, url) })
  const falseAlarms = new FalseAlarmBudget(options.falseAlarms)
  const appends = new Durations([0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10])
  const webhooks = {
    addressOf: (name: string) => webhookAddress(folders, name),
    // Receivers that were set up before there were separate keys know the common one.
    keysOf: (to: string) => {
      const secret = webhookSecretIn(folders)
      return [webhookKey(secret, to), secret]
    },
    publicUrl,
  }
  const traffic = new TrafficRecorder(store.traffic, clock)
  const engine: Engine = createEngine({
    clock,
    journal: timed(store.journal, clock, appends),
    leases: store.leases,
    evidence: store.evidence,
    policies: store.policies,
    orders: store.orders,
    snapshots: store.snapshots,
    source,
    metrics: metricsSources(push.source, keyOf, agents),
    requests: presetSource(keyOf),
    ...reservingRollbackHooks(
      { notifier: channels(webhooks), hooks: webhookHooks(webhooks) },
      () => engine,
      clock,
    ),
    sealer,
    agents,
    drained: (server) => servers.fleet.drained(server)?.because,
    readPolicy: policyFor,
    log,
    // Stable over restarts, so that a control plane takes back its own leases at once.
    owner: `${hostname()}:${folders.root}`,
    killed: () => killSwitch.because().length > 0,
    room: house.room,
    wentBack: end,
    onCounters: (routers) => traffic.observe(routers),
    falseAlarms,
    pace: { ...defaultPace, ...options.pace },
  })
  const own = telemetry({
    engine,
    clock,
    version: version(),
    agents,
    appends,
    health: store.health,
    isFull: () => house.room() !== undefined,
    isKilled: () => killSwitch.because().length > 0,
    falseAlarms,
  })
  logEvents(engine, log)
  const histories = new Histories(store.journal, engine)
  const started = Promise.withResolvers<void>()
  const api = await createApi({
    ready: started.promise,
    engine,
    journal: store.journal,
    histories,
    falseAlarms,
    evidence: store.evidence,
    policies: store.policies,
    agents,
    fleet: servers.fleet,
    clock,
    program: program(),
    token,
    people: users,
    exposure,
    traffic,
    source,
    publicUrl,
    inbox: push.inbox,
    sealer,
    metricsSources: () => metricsSources(push.source, keyOf, agents),
    readPolicy: policyFor,
    forgeOf: (app) => gitHostOf(folders, app),
    checkPins: pinsProblem,
    pages,
    killSwitch,
    metrics: own.text,
    health: async () => {
      const health = await store.health()
      return {
        ok: health.damage === undefined,
        detail: health.damage?.because ?? "the database is reachable",
      }
    },
    log,
  })
  const ownUrl = (): string => {
    const address = api.server.address()
    const port = typeof address === "object" && address ? address.port : options.port
    return `http://${options.host.includes(":") ? `[${options.host}]` : options.host}:${port}`
  }
  await api.listen({ host: options.host, port: options.port }).catch(async (error: NodeJS.ErrnoException) => {
    ending.abort()
    await servers.close()
    await Promise.all([house.finished, killSwitch.finished])
    await closeStore()
    if (error.code !== "EADDRINUSE") throw error
    throw new Stop(
      exit.broken,
      `port ${options.port} is already in use on ${options.host}; stop the process that is using it, or choose another with --port`,
    )
  })
  const background = <T>(part: string, loop: () => Promise<T>) =>
    keepRunning(part, loop, { clock, log }, ending.signal)
  // Starts last: a control plane that is rejected must leave no process behind.
  void background("automation", () => earnAutomation(engine, histories, { clock, log }, ending.signal))
  const supervised = { name: "agent", socket: agentSocket, argv: agentArgv, logDir: folders.root }
  const watching =
    options.supervise === false || agentPod
      ? undefined
      : background("agent supervisor", () => supervise(supervised, clock, ending.signal))
  const hindered = (message: string): void => {
    log.warn({ part: "own machine" }, message)
    if (!options.quiet) process.stderr.write(`immunity: ${message}\n`)
  }
  void background("local agent", () => reportLocalAgentProblems(agent, clock, hindered, ending.signal))
  await engine.start()
  started.resolve()
  const tracing =
    collector &&
    background("traces", () =>
      exportTraces(
        {
          collector,
          journal: store.journal,
          follows: engine.follows,
          clock,
          log,
          file: join(folders.root, "traces-sent"),
        },
        ending.signal,
      ),
    )
  const recording = background("traffic history", () => traffic.run(ending.signal))
  collectGarbageLess()
  return {
    url: ownUrl(),
    token,
    async stop() {
      ending.abort()
      await engine.stop()
      await api.close()
      await Promise.all([watching, tracing, recording])
      await servers.close()
      await Promise.all([house.finished, killSwitch.finished])
      await closeStore()
    },
  }
}

/** The chart's agent has the primary router, like one on this machine. */
function connectAgentPod(tlsFolder: string): Agent {
  const credentials = readPodCredentials(tlsFolder, "control-plane")
  const address = `${chart.agentService}:${chart.agentPort}`
  const agent = connectRemoteAgent({ server: "local", address, credentials: () => credentials })
  return { ...agent, instancesOnly: false }
}

function collectorOf(env: NodeJS.ProcessEnv) {
  try {
    return collectorIn(env, version())
  } catch (error) {
    throw new Stop(exit.settings, errorText(error))
  }
}

function policyFor(
  text: string | undefined,
  pins: string | undefined,
  app: string,
): ReturnType<Parameters<typeof createEngine>[0]["readPolicy"]> {
  if (text === undefined)
    return { problems: ["there is no immunity.yaml at this commit; create one with: immunity init"] }
  const read = readPolicy(text, { file: "immunity.yaml", pins })
  if ("problems" in read) {
    return {
      problems: read.problems
        .filter((problem) => problem.severity === "error")
        .map(
          (problem) => `${problem.file}:${problem.line}:${problem.column} ${problem.code} ${problem.message}`,
        ),
    }
  }
  if (read.policy.app !== app) {
    return {
      problems: [
        `immunity.yaml has app: ${read.policy.app}, but this application is named ${app}; change it to app: ${app}, or add the repository again (immunity app add URL --name ${read.policy.app})`,
      ],
      meantFor: read.policy.app,
    }
  }
  return { policy: read.policy }
}
