import type { Static, TSchema } from "typebox"
import { read } from "./api-schemas.ts"
import { eventsOf } from "./engine-events.ts"
import { callEngine, changesRequested, EngineRefused, type EngineRequest } from "./wire.ts"

/** So that an engine that hangs is noticed. */
const longestReuseMs = 30_000

type Responses = {
  readonly changes: number
  readonly byKey: Map<string, { readonly at: number; readonly value: unknown }>
}

/** By socket, because the users of one engine have many short-lived clients. */
const responses = new Map<string, Responses>()

/** Calls the Engine API and validates its responses. */
export class EngineApi {
  readonly socket: string

  constructor(socket: string) {
    this.socket = socket
  }

  async call<S extends TSchema>(schema: S, request: EngineRequest): Promise<Static<S>> {
    return read(schema, await callEngine(this.socket, request))
  }

  async find<S extends TSchema>(schema: S, request: EngineRequest): Promise<Static<S> | undefined> {
    try {
      return await this.call(schema, request)
    } catch (error) {
      if (error instanceof EngineRefused && error.status === 404) return undefined
      throw error
    }
  }

  /** A number that changes when a container does; undefined while that cannot be known. */
  changes(): number | undefined {
    const events = eventsOf(this.socket).count("container")
    // An event arrives a little after the response to its request.
    return events === undefined ? undefined : events + changesRequested(this.socket)
  }

  /** For polling: reuses what `ask` has returned for this key, until a container changes. */
  async untilChange<T>(key: string, ask: () => Promise<T>): Promise<T> {
    const [changes, at] = [this.changes(), performance.now()]
    if (changes === undefined) return ask()
    if (responses.get(this.socket)?.changes !== changes)
      responses.set(this.socket, { changes, byKey: new Map() })
    const byKey = responses.get(this.socket)?.byKey
    const known = byKey?.get(key)
    if (known && at - known.at < longestReuseMs) return known.value as T
    const value = await ask()
    byKey?.set(key, { at, value })
    return value
  }

  async send(request: EngineRequest, ignoredStatuses: readonly number[] = []): Promise<void> {
    try {
      await callEngine(this.socket, request)
    } catch (error) {
      if (!(error instanceof EngineRefused && ignoredStatuses.includes(error.status))) throw error
    }
  }
}
