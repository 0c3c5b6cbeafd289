import { hostname } from "node:os"
import { defaultPace } from "../../engine/dependencies.ts"
import { createEngine, type Engine } from "../../engine/engine.ts"
import { FalseAlarmBudget } from "../../engine/false-alarm-budget.ts"
import { TrafficRecorder } from "../../engine/history/traffic-recorder.ts"
import { Histories } from "../../engine/learning/histories.ts"
import { reservingRollbackHooks } from "../../engine/rollback-hooks.ts"
import { webhookSecretIn } from "../../installation/folders.ts"
import { checksHostOf, gitToken } from "../../installation/git-hosts.ts"
import { metricKey } from "../../installation/metric-keys.ts"
import { webhookAddress, webhookKey } from "../../installation/webhooks.ts"
import { metricsSources, pushMetrics } from "../../providers/metrics/index.ts"
import { presetSource } from "../../providers/metrics/presets/source.ts"
import { webhookHooks } from "../../providers/notify/hook.ts"
import { channels } from "../../providers/notify/index.ts"
import { responseProber } from "../../providers/paired-requests/prober.ts"
import { sources } from "../../providers/source/index.ts"
import { Durations, timed } from "../../telemetry/durations.ts"
import { logEvents } from "../../telemetry/event-log.ts"
import type { Agents } from "./agents.ts"
import type { Basics } from "./basics.ts"
import { policyFor } from "./policy-for.ts"
import type { Storage } from "./storage.ts"

type Metrics = ReturnType<typeof metricsSources>

/** The engine, and the parts that it shares with the API. */
export type Running = {
  readonly engine: Engine
  readonly histories: Histories
  readonly falseAlarms: FalseAlarmBudget
  readonly traffic: TrafficRecorder
  readonly appends: Durations
  readonly source: ReturnType<typeof sources.git>
  readonly inbox: ReturnType<typeof pushMetrics>["inbox"]
  readonly metrics: () => Metrics
}

/** Creates the engine without starting it. */
export function wireEngine(
  basics: Basics,
  { store, sealer, housekeeping, killSwitch }: Storage,
  { all: agents, fleet }: Agents,
  publicUrl: () => string,
): Running {
  const { options, folders, clock, log } = basics
  const push = pushMetrics()
  const keyOf = (name: string, url: string): string => metricKey(folders, name, url)
  const metrics = (): Metrics => metricsSources(push.source, keyOf, agents)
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
    commandQueue: store.commandQueue,
    snapshots: store.snapshots,
    source,
    checksOf: (app, url) => checksHostOf(folders, app, url),
    metrics: metrics(),
    requests: presetSource(keyOf),
    prober: responseProber(),
    ...reservingRollbackHooks(
      { notifier: channels(webhooks), hooks: webhookHooks(webhooks) },
      () => engine,
      clock,
    ),
    sealer,
    agents,
    drained: (server) => fleet.drained(server)?.because,
    readPolicy: policyFor,
    log,
    // Stable over restarts, so that a control plane takes back its own leases at once.
    owner: `${hostname()}:${folders.root}`,
    killed: () => killSwitch.because().length > 0,
    diskProblem: housekeeping.diskProblem,
    wentBack: basics.exitWith,
    history: { traffic, store: store.traffic },
    falseAlarms,
    pace: { ...defaultPace, ...options.pace },
  })
  logEvents(engine, log)
  const histories = new Histories(store.journal, engine)
  return { engine, histories, falseAlarms, traffic, appends, source, inbox: push.inbox, metrics }
}
