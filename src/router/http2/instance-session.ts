import { type ClientHttp2Session, connect } from "node:http2"
import { failureOfConnecting, type UpstreamFailure } from "../proxy/instance-side.ts"
import { maxSessionMemory, sessionWindow, streamWindow } from "./flow-control.ts"

type Request = { connected(): void; fail(failure: UpstreamFailure, because: string): void }

const defaultStreams = 100
/** Well below the number of stream IDs. */
const maxRequests = 100_000_000

/** One h2c connection to an instance. Requests wait for its settings, so a failure before that is safe to retry. */
export class InstanceSession {
  readonly http2: ClientHttp2Session
  maxStreams: number
  isReady = false
  isRetired = false
  readonly #waiting = new Set<Request>()
  #active = 0
  #total = 0
  #idleSince = 0

  /** `expectedStreams`: the limit to assume until the instance announces its own. */
  constructor(address: string, expectedStreams: number = defaultStreams) {
    this.maxStreams = expectedStreams
    this.http2 = connect(`http://${address}`, {
      settings: { enablePush: false, initialWindowSize: streamWindow },
      maxHeaderListPairs: 256,
      maxSessionMemory,
    })
    this.http2.on("remoteSettings", ({ maxConcurrentStreams = defaultStreams }) => {
      if (this.http2.destroyed) return
      this.maxStreams = Math.min(defaultStreams, maxConcurrentStreams)
      this.isReady = true
      this.http2.setLocalWindowSize(sessionWindow)
      for (const [at, request] of this.#takeWaiting().entries())
        if (at < this.maxStreams) request.connected()
        else request.fail("unprocessed", "it accepts no more streams")
    })
    this.http2.on("error", (error) => this.#closed(failureOfConnecting(error), error.message))
    this.http2.on("close", () => this.#closed("connect-broken", "the connection was closed"))
  }

  get hasCapacity(): boolean {
    return this.#active < this.maxStreams && !this.isRetired && !this.http2.closed && !this.http2.destroyed
  }

  idleFor(now: number): number {
    return this.#active > 0 ? 0 : now - this.#idleSince
  }

  enter(request: Request): void {
    this.#active += 1
    this.#total += 1
    if (this.#total >= maxRequests) this.retire()
    if (this.isReady) request.connected()
    else this.#waiting.add(request)
  }

  leave(request: Request): void {
    this.#waiting.delete(request)
    this.#active -= 1
    this.#idleSince = performance.now()
    if (this.isRetired || !this.isReady) this.retire()
  }

  /** Takes no new requests, and closes after the last one. */
  retire(): void {
    this.isRetired = true
    if (this.#active === 0) setImmediate(() => this.http2.destroy())
  }

  #closed(failure: UpstreamFailure, because: string): void {
    this.isRetired = true
    for (const request of this.#takeWaiting()) request.fail(failure, because)
  }

  #takeWaiting(): readonly Request[] {
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    return waiting
  }
}
