import { type Static, type TSchema, Type } from "typebox"
import { errorText } from "../../../lib/error-text.ts"
import type { Clock } from "../../../ports/clock.ts"
import { type ClusterApi, ClusterRefused } from "../../../ports/cluster-api.ts"
import { readAs } from "./read-as.ts"

/** The server ends a watch after this time, before the client library gives up on a quiet one at 30 seconds. */
const watchSeconds = 28
const longestList = 15_000
const [shortestPause, longestPause] = [100, 5_000]
/** Shorter interruptions, such as a restart of one API server, are not reported. */
const toleratedOutage = 5_000

const Versioned = Type.Object({ metadata: Type.Object({ resourceVersion: Type.String() }) })
type Versioned = Static<typeof Versioned>
type Named = { readonly metadata: { readonly name: string; readonly resourceVersion: string } }
const Listed = Type.Object({ ...Versioned.properties, items: Type.Array(Type.Unknown()) })

export type CacheParts = {
  readonly api: ClusterApi
  readonly clock: Clock
  /** Stops the watch. */
  readonly ending: AbortSignal
}

/** The objects of one kind, kept current by a watch. While the API server does not respond, the last state holds. */
export class ObjectCache<T extends Named> {
  readonly #parts: CacheParts
  readonly #path: string
  readonly #query: Readonly<Record<string, string>>
  readonly #read: (object: unknown) => T
  readonly #objects = new Map<string, T>()
  #version: string | undefined
  #first: Promise<void> | undefined
  #waiting = new AbortController()
  /** Set while the watch is rejected or keeps failing, so that the objects may be out of date. */
  problem: string | undefined

  private constructor(parts: CacheParts, path: string, labelSelector: string, read: (object: unknown) => T) {
    this.#parts = parts
    this.#path = path
    this.#query = { labelSelector }
    this.#read = read
  }

  static of<S extends TSchema>(parts: CacheParts, path: string, selector: string, schema: S) {
    const read = (object: unknown) => readAs(schema, object, `an object in ${path}`) as Static<S> & Named
    return new ObjectCache(parts, path, selector, read)
  }

  /** Rejects only while the API server has never responded. */
  async all(signal: AbortSignal): Promise<readonly T[]> {
    if (this.#first === undefined) {
      const first = this.refresh(signal)
      this.#first = first
      first.then(
        () => void this.#follow(),
        () => {
          this.#first = undefined
        },
      )
    }
    await this.#first
    return this.known
  }

  /** Empty until `all` has been called. */
  get known(): readonly T[] {
    return [...this.#objects.values()]
  }

  /** Lists the objects again. */
  async refresh(signal: AbortSignal): Promise<void> {
    const response = await this.#parts.api.call({
      method: "GET",
      path: this.#path,
      query: this.#query,
      signal,
    })
    const list = readAs(Listed, response, `the list of ${this.#path}`)
    const items = list.items.map(this.#read)
    const names = new Set(items.map(({ metadata: { name } }) => name))
    // An object that was created after this list was made is not in it.
    for (const [name, object] of this.#objects)
      if (!names.has(name) && !isNewer(object, list)) this.#objects.delete(name)
    for (const object of items) this.#keep(object)
    this.#version = list.metadata.resourceVersion
    this.problem = undefined
    this.#changed()
  }

  get(name: string): T | undefined {
    return this.#objects.get(name)
  }

  find(matches: (object: T) => boolean): T | undefined {
    return this.known.find(matches)
  }

  /** Takes the response to a change of ours, which the watch may bring later. */
  put(response: unknown): T {
    const object = this.#read(response)
    this.#keep(object)
    return object
  }

  remove(name: string): void {
    this.#objects.delete(name)
    this.#changed()
  }

  /** Re-evaluates the callback after each change until it returns a value, for at most `longest` ms. */
  async until<R>(poll: () => R | undefined, longest: number, signal: AbortSignal): Promise<R | undefined> {
    const { clock } = this.#parts
    const end = clock.mono() + longest
    for (;;) {
      const found = poll()
      const left = end - clock.mono()
      if (found !== undefined || left <= 0) return found
      signal.throwIfAborted()
      await clock.sleep(left, AbortSignal.any([signal, this.#waiting.signal]))
    }
  }

  #keep(object: T): void {
    const known = this.#objects.get(object.metadata.name)
    if (known && !isNewer(object, known)) return
    this.#objects.set(object.metadata.name, object)
    this.#changed()
  }

  #changed(): void {
    this.#waiting.abort()
    this.#waiting = new AbortController()
  }

  async #follow(): Promise<void> {
    const { clock, ending } = this.#parts
    let pause = shortestPause
    let failingSince: number | undefined
    while (!ending.aborted) {
      try {
        if (this.#version === undefined) await this.refresh(AbortSignal.timeout(longestList))
        await this.#watch()
        pause = shortestPause
        failingSince = undefined
      } catch (error) {
        failingSince ??= clock.mono()
        const status = error instanceof ClusterRefused ? error.status : undefined
        if (status === 401 || status === 403 || clock.mono() - failingSince >= toleratedOutage)
          this.problem = errorText(error)
        // A new list ends the problem, and is needed after 410: the changes since our version are gone.
        if (status !== undefined || this.problem !== undefined) this.#version = undefined
        await clock.sleep(pause, ending).catch(() => undefined)
        pause = Math.min(longestPause, 2 * pause)
      }
    }
  }

  #watch(): Promise<void> {
    const query = {
      ...this.#query,
      allowWatchBookmarks: "true",
      resourceVersion: this.#version ?? "",
      timeoutSeconds: String(watchSeconds),
    }
    return this.#parts.api.watch({ path: this.#path, query, signal: this.#parts.ending }, (type, object) => {
      if (type === "ERROR") throw new ClusterRefused(410, JSON.stringify(object))
      this.#version = readAs(Versioned, object, "a watch event").metadata.resourceVersion
      if (type === "DELETED") this.remove(this.#read(object).metadata.name)
      else if (type !== "BOOKMARK") this.put(object)
    })
  }
}

/** Versions of one cluster are growing numbers. */
const isNewer = (one: Versioned, other: Versioned): boolean =>
  BigInt(one.metadata.resourceVersion) > BigInt(other.metadata.resourceVersion)
