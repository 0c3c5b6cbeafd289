// Follows Docker's events, so that an idle server need not ask it again and again whether anything has changed.
import { createInterface } from "node:readline"
import { EngineVersion, read } from "./api-schemas.ts"
import { callEngine, open } from "./wire.ts"

type Kind = "container" | "image"

/** Those of `exec` are left out, because each health check has three. */
const actions = {
  container:
    "create start restart die stop kill oom destroy pause unpause update rename health_status connect disconnect",
  image: "delete untag",
} satisfies Record<Kind, string>
const retryMs = 5_000
/** SIGHUP, SIGUSR1 and SIGUSR2 ask a program to reload its settings or to reopen its logs. */
const reloadSignals = ["1", "10", "12"]

type EngineEvent = {
  readonly Type?: string
  readonly Action?: string
  readonly Actor?: { readonly ID?: string; readonly Attributes?: { readonly signal?: string } }
}

const bySocket = new Map<string, EngineEvents>()

/** One connection serves all users of an engine, and does not keep the process alive. */
export function eventsOf(socket: string): EngineEvents {
  const events = bySocket.get(socket) ?? new EngineEvents(socket)
  bySocket.set(socket, events)
  return events
}

class EngineEvents {
  readonly #socket: string
  readonly #counts = { container: 0, image: 0 }
  /** When the engine has last ended the connection, as it does when it stops. */
  interruptedAt = Number.NEGATIVE_INFINITY
  readonly #stopped = new Set<string>()
  #isConnected = false
  #connectAt = 0

  constructor(socket: string) {
    this.#socket = socket
  }

  /** A number that changes soon after each event of a kind. Undefined while events may be missed. */
  count(kind: Kind): number | undefined {
    if (performance.now() >= this.#connectAt) void this.#connect()
    return this.#isConnected ? this.#counts[kind] : undefined
  }

  /** Whether a command such as `docker stop` has told the container to end since its latest start. */
  wasStopped(id: string): boolean {
    return this.#stopped.has(id)
  }

  async #connect(): Promise<void> {
    this.#connectAt = Number.POSITIVE_INFINITY
    try {
      const request = { method: "GET", path: "/version", signal: AbortSignal.timeout(60_000) } as const
      const { Components = [] } = read(EngineVersion, await callEngine(this.#socket, request))
      // Podman may be configured to report no events.
      if (
        !Components.some(({ Name }) => Name === "Engine") ||
        Components.some(({ Name }) => Name === "Podman Engine")
      )
        return
      await this.#follow()
    } catch {
      // Its users ask the engine themselves meanwhile, and report its errors.
    }
    if (this.#isConnected) this.interruptedAt = Date.now()
    this.#isConnected = false
    this.#connectAt = performance.now() + retryMs
  }

  async #follow(): Promise<void> {
    const event = Object.values(actions).flatMap((list) => list.split(" "))
    const query = { filters: JSON.stringify({ type: ["container", "network", "image"], event }) }
    const signal = new AbortController().signal
    const response = await open(this.#socket, { method: "GET", path: "/events", query, signal })
    response.socket.unref()
    this.#counts.container++
    this.#counts.image++
    this.#isConnected = true
    for await (const line of createInterface({ input: response })) {
      const event: EngineEvent = JSON.parse(line)
      this.#counts[event.Type === "image" ? "image" : "container"]++
      if (event.Type === "container") this.#noteStop(event)
    }
  }

  #noteStop({ Action, Actor: { ID = "", Attributes } = {} }: EngineEvent): void {
    if (Action === "start" || Action === "destroy") this.#stopped.delete(ID)
    else if (Action === "kill" && !reloadSignals.includes(Attributes?.signal ?? "")) this.#stopped.add(ID)
  }
}
