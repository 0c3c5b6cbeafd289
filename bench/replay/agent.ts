import { ChangeSignal } from "../../src/agent/change-signal.ts"
import type { InstanceSpec, JobSpec } from "../../src/core/state/effects.ts"
import type { JobOutcome } from "../../src/core/state/input.ts"
import type { Agent, AgentInstance, AgentJob } from "../../src/ports/agent.ts"
import { systemClock } from "../../src/providers/clock/system.ts"
import { startRouter } from "./router.ts"
import { type Program, VirtualProcess } from "./virtual/process.ts"

/** The program that a start command runs in the release of a commit. */
export type ProgramOf = (commit: string, command: string) => Program

type Instance = {
  readonly process: VirtualProcess
  readonly port: number
  readonly startedAt: number
  readonly readyAt: number
}

const server = "local"
const done = { kind: "done" } as const
/** The duration of a job, and the time until an instance is healthy. */
const startMs = 500

/** The agent of a server with one application. An instance is healthy while it runs, as it is in every case. */
export function startAgent(app: string, programOf: ProgramOf, routerTickMs?: number): Agent {
  const router = startRouter(routerTickMs)
  const changes = new ChangeSignal(systemClock)
  const instances = new Map<string, Instance>()
  const jobs = new Map<string, AgentJob>()
  let nextPort = 40_000

  function launch({ digest, run }: InstanceSpec): Instance {
    const [process, port] = [new VirtualProcess(), nextPort++]
    process.onExit(() => changes.notify())
    const program = programOf(commitOf(digest), String(run.start))
    const delay = program.startMs ?? startMs
    process.after(delay, () => changes.notify())
    process.start(program, { PORT: String(port) })
    return { process, port, startedAt: Date.now(), readyAt: Date.now() + delay }
  }

  function runJob(job: JobSpec): void {
    const running: AgentJob = { id: job.id, app, state: "running", startedAt: Date.now(), outcome: undefined }
    jobs.set(job.id, running)
    const task = job.kind === "task" ? launch(job.instance) : undefined
    const outcome: JobOutcome =
      job.kind === "build" ? { kind: "built", digest: digestOf(job.commit), bytes: 1 } : { kind: "passed" }
    setTimeout(() => {
      task?.process.exit(0)
      jobs.set(job.id, {
        ...running,
        state: "ended",
        outcome,
        ...(task && { exitCode: 0, endedAt: Date.now() }),
      })
      changes.notify()
    }, startMs)
  }

  return {
    server,
    async fence(name, epoch, signal) {
      await router.fence(name, epoch, signal)
      return done
    },
    observe: async (_apps, signal) => ({
      server,
      at: Date.now(),
      instances: [...instances].map(([id, instance]) => describe(app, id, instance)),
      jobs: [...jobs.values()],
      router: await router.state(signal),
      routerProblem: undefined,
      diskFree: 1e12,
    }),
    async news(since, signal, within = 0) {
      await changes.waitForChange(Number(since), within, signal)
      const mark = String(changes.count)
      return { mark, changed: mark === since ? [] : [app] }
    },
    putSource: async () => done,
    async runJob(_fence, job) {
      if (!jobs.has(job.id)) runJob(job)
      return done
    },
    stopTask: async () => done,
    async startInstance(_fence, spec) {
      if (!instances.has(spec.id)) instances.set(spec.id, launch(spec))
      return done
    },
    async stopInstance(_fence, id) {
      instances.get(id)?.process.exit(0)
      instances.delete(id)
      return done
    },
    setRoutes: (...request) => router.setRoutes(...request).finally(() => changes.notify()),
    releaseInstance: router.release,
    counters: (apps, signal) => router.counters(signal, apps),
    async log(of, from, limit) {
      const log = "instance" in of ? instances.get(of.instance)?.process.log : ""
      if (log === undefined) return undefined
      return {
        text: log.slice(from, from + limit),
        next: Math.min(log.length, from + limit),
        ended: "job" in of,
      }
    },
  }
}

const digestOf = (commit: string): `sha256:${string}` => `sha256:${commit.padEnd(64, "0")}`

const commitOf = (digest: string): string => digest.slice("sha256:".length).slice(0, 40)

function describe(app: string, id: string, { process, port, startedAt, readyAt }: Instance): AgentInstance {
  const { exitCode: code, memory, cpuSeconds, openFiles, connections, log } = process
  const common = { id, app, address: `127.0.0.1:${port}`, startedAt, differences: [], probe: undefined }
  if (code !== undefined) {
    const exit = { code, signal: undefined, because: `exited with code ${code}` }
    return { ...common, state: "ended", exit, memory: undefined }
  }
  const state = Date.now() >= readyAt ? "ready" : "starting"
  return {
    ...common,
    state,
    exit: undefined,
    memory,
    cpuSeconds,
    openFiles,
    connections,
    logSize: log.length,
  }
}
