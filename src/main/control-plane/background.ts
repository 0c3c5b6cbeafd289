import { join } from "node:path"
import { socketPath } from "../../agent/server.ts"
import { supervise } from "../../agent/supervise.ts"
import { keepRunning } from "../../engine/keep-running.ts"
import { earnAutomation } from "../../engine/learning/earn-automation.ts"
import { saveAppNames } from "../../installation/app-names.ts"
import { agentLimitFlags, computeFlags } from "../../installation/compute-choice.ts"
import { ownArgv } from "../../installation/folders.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { version } from "../../lib/version.ts"
import { exportTraces } from "../../telemetry/export-traces.ts"
import { collectorIn } from "../../telemetry/otlp.ts"
import { reportLocalAgentProblems } from "../local-agent-problems.ts"
import type { Agents } from "./agents.ts"
import type { Basics } from "./basics.ts"
import type { Running } from "./engine.ts"
import type { Storage } from "./storage.ts"

type Collector = ReturnType<typeof collectorIn>

/** Where traces are sent; undefined if they are not. */
export function collectorOf(env: NodeJS.ProcessEnv): Collector {
  try {
    return collectorIn(env, version)
  } catch (error) {
    throw new Stop(exit.settings, errorText(error))
  }
}

/** Starts the agent of this machine unless something else does, and reports why it cannot work. */
export function superviseAgent(basics: Basics, { local }: Agents): void {
  const { options, folders, clock, log, stopping } = basics
  if (options.supervise !== false && options.inCluster === undefined) {
    const argv = ownArgv(
      ...["agent", "--dir", folders.agent, "--router-dir", folders.router],
      ...computeFlags(options.compute),
      ...agentLimitFlags(options),
    )
    const agent = { name: "agent", socket: socketPath(folders.agent), argv, logDir: folders.root }
    runUntilStopped(basics, "agent supervisor", () => supervise(agent, clock, stopping))
  }
  const report = (message: string): void => {
    log.warn({ part: "own machine" }, message)
    if (!options.quiet) process.stderr.write(`immunity: ${message}\n`)
  }
  void keepRunning(
    "local agent",
    () => reportLocalAgentProblems(local, clock, report, stopping),
    basics,
    stopping,
  )
}

/** Starts the tasks that follow the engine's journal and counters. */
export function followEngine(
  basics: Basics,
  { store }: Storage,
  running: Running,
  collector: Collector,
): void {
  const { folders, clock, log, stopping } = basics
  const { engine, histories, traffic } = running
  const saveNames = (): void => {
    try {
      saveAppNames(folders.root, engine.names.all)
    } catch (error) {
      log.warn(
        { part: "names" },
        `commands on the data folder know only the first name of a renamed application until the next start: ${errorText(error)}`,
      )
    }
  }
  saveNames()
  engine.listen(({ event }) => event.type === "app-renamed" && saveNames())
  void keepRunning("automation", () => earnAutomation(engine, histories, basics, stopping), basics, stopping)
  runUntilStopped(basics, "traffic history", () => traffic.run(stopping))
  if (!collector) return
  const file = join(folders.root, "traces-sent")
  const traces = { collector, journal: store.journal, follows: engine.follows, clock, log, file }
  runUntilStopped(basics, "traces", () => exportTraces(traces, stopping))
}

/** The teardown waits for the task. */
export function runUntilStopped(basics: Basics, name: string, task: () => Promise<unknown>): void {
  const finished = keepRunning(name, task, basics, basics.stopping)
  basics.teardown.defer(async () => void (await finished))
}
