import { existsSync, readFileSync } from "node:fs"
import { listOf } from "../../../core/model/format-numbers.ts"
import type { Clock } from "../../../ports/clock.ts"
import type { Listener } from "../../../ports/compute.ts"
import type { Container } from "../../../ports/containers.ts"
import type { HealthCommands } from "../docker/health-commands.ts"
import { listenersOfContainer } from "../machine-inspection.ts"
import { acceptsConnections } from "./accepts.ts"
import type { Member } from "./records.ts"

type Result = {
  at: number
  hasPassed: boolean
  failures: number
  problem: string | undefined
  running?: Promise<void> | undefined
}

/** A check that fails is repeated at least this often, so that a long interval hides nothing. */
const retryInterval = { starting: 1_000, running: 5_000 }

const listeningRecheck = 30_000
const settleTime = 60_000

/** The health of the containers of one group. */
export class MemberHealth {
  readonly #commands: HealthCommands
  readonly #clock: Clock
  readonly #results = new Map<string, Result>()
  readonly #listening = new Map<string, { readonly at: number; readonly listeners: readonly Listener[] }>()
  /** They are hidden from an agent that runs in a container itself. */
  #seesSockets = false

  constructor(commands: HealthCommands, clock: Clock) {
    this.#commands = commands
    this.#clock = clock
  }

  /**
   * Why a running container is not healthy, as a clause. A check that is due runs in the background, so that a slow
   * one delays nothing. `wasReady`: an earlier agent has seen it pass.
   */
  problemOf(member: Member, container: Container, wasReady: boolean): string | undefined {
    const { name, check, listens } = member
    const key = `${name} ${container.startedAt}`
    const listeners = listens && this.#listenersOf(key, listens, container)
    if (listeners) this.#seesSockets = true
    // The engine reports an exit late, and a container that is gone must not pass for one that cannot be seen.
    else if (listens && this.#seesSockets) return "its process has ended"
    const silence = listens && listeners && listeningProblem(listens, listeners, container)
    if (!check) return silence ?? (wasReady ? undefined : this.#acceptanceProblem(key, container, listeners))
    const result = this.#results.get(key) ?? {
      at: Number.NEGATIVE_INFINITY,
      hasPassed: wasReady,
      failures: 0,
      problem: undefined,
    }
    this.#results.set(key, result)
    const isPassing = result.hasPassed && result.failures === 0
    if (
      !result.running &&
      this.#clock.mono() - result.at >=
        (isPassing
          ? check.every
          : Math.min(check.every, result.hasPassed ? retryInterval.running : retryInterval.starting))
    )
      result.running = this.#commands
        .of(member.container, check, "its health check")
        .run()
        .then((problem) => {
          const failures = problem === undefined ? 0 : result.failures + 1
          Object.assign(result, { problem, failures, hasPassed: result.hasPassed || failures === 0 })
        })
        // A failure of the engine says nothing about the container.
        .catch(() => undefined)
        .finally(() => Object.assign(result, { at: this.#clock.mono(), running: undefined }))
    const isHealthy = result.hasPassed && result.failures < check.retries
    return isHealthy ? silence : (result.problem ?? "its health check has not finished")
  }

  /** Reading a table of sockets takes milliseconds, so one that shows no problem is used for a while. */
  #listenersOf(
    key: string,
    listens: readonly number[],
    container: Container,
  ): readonly Listener[] | undefined {
    const [known, at] = [this.#listening.get(key), this.#clock.mono()]
    if (known && at - known.at < listeningRecheck && existsSync(`/proc/${container.pid}`))
      return known.listeners
    const listeners = listenersOfContainer(container, [])
    const isSettled = this.#clock.now() - container.startedAt > settleTime
    if (listeners && isSettled && !listeningProblem(listens, listeners, container))
      this.#listening.set(key, { at, listeners })
    return listeners
  }

  /** Only during the start, because a busy server has waiting connections too. */
  #acceptanceProblem(
    key: string,
    { pid, innerHost }: Container,
    listeners: readonly Listener[] = [],
  ): string | undefined {
    const ports = listeners.flatMap(({ port, isLoopback }) => (isLoopback ? [] : port))
    if (pid === undefined || innerHost === undefined || ports.length === 0) return undefined
    const result = this.#results.get(key) ?? {
      at: Number.NEGATIVE_INFINITY,
      hasPassed: false,
      failures: 0,
      problem: undefined,
    }
    this.#results.set(key, result)
    if (result.hasPassed) return undefined
    if (!result.running && this.#clock.mono() - result.at >= retryInterval.starting)
      result.running = Promise.all(ports.map((port) => acceptsConnections(pid, innerHost, port))).then(
        (all) => {
          Object.assign(result, { hasPassed: all.some(Boolean), at: this.#clock.mono(), running: undefined })
        },
      )
    return "it listens, but has not taken a connection yet"
  }
}

function listeningProblem(
  listens: readonly number[],
  listeners: readonly Listener[],
  container: Container,
): string | undefined {
  const open = listeners.filter(({ isLoopback }) => !isLoopback).map(({ port }) => port)
  const closed = listens.find((port) => !open.includes(port))
  if (listens.length > 0 ? closed === undefined : open.length > 0 || hasUnixListener(container))
    return undefined
  if (listeners.some(({ port }) => port === (closed ?? port)))
    return "it listens only on its own loopback address, where no other container can reach it; make it listen on 0.0.0.0"
  if (closed === undefined)
    return "it does not listen on any port; if it is no server, give it the role worker, or once: true, or a healthcheck"
  const others = [...new Set(open)].map(String)
  return `it does not listen on port ${closed}${others.length > 0 ? `, but on ${listOf(others)}; correct its port in immunity.yaml` : ""}`
}

/** The flag 00010000 marks a socket that accepts connections. */
function hasUnixListener({ pid }: Container): boolean {
  try {
    return /^\S+ \w+ \w+ 00010000 .* \//m.test(readFileSync(`/proc/${pid}/net/unix`, "utf8"))
  } catch {
    return false
  }
}
