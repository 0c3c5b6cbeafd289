import type { Socket } from "node:net"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import type { Origin } from "../http/write-head.ts"
import type { Slot } from "./dense-set.ts"
import type { InFlight } from "./instance.ts"
import { type InstanceSide, isConnectFailure, type Receiver, type UpstreamFailure } from "./instance-side.ts"
import { type MirrorCounters, MirrorPair } from "./mirror-counters.ts"
import type { ProxyContext, Ticking } from "./proxy-context.ts"
import type { Member, Route } from "./route.ts"

/**
 * Sends a mirrored request to the mirrored route without delaying the user: a mirrored request that cannot
 * start immediately is dropped and counted.
 */
export function sendCopy(
  context: ProxyContext,
  target: Route | undefined,
  counters: MirrorCounters,
  timeoutMs: number,
  head: RequestHead,
  origin: Origin,
): MirrorPair | undefined {
  const chosen = target?.choose(target.nextPoint(), [], false, context.coarse())
  if (chosen?.kind !== "member" || counters.underWay >= context.limits.mostMirrored) {
    counters.dropped += 1
    return undefined
  }
  counters.sent += 1
  const pair = new MirrorPair(counters)
  new Copy(context, chosen.member, counters, pair, head, { ...origin, isMirrored: true }, timeoutMs).begin()
  return pair
}

/** A mirrored request, whose response is read, counted and discarded. */
class Copy implements Receiver, Ticking {
  readonly kind = "copy"
  readonly #context: ProxyContext
  readonly #member: Member
  readonly #counters: MirrorCounters
  readonly #pair: MirrorPair
  readonly #request: RequestHead
  readonly #origin: Origin
  readonly #deadline: number
  #onInstance: Slot<InFlight> | undefined
  #inAll: Slot<Ticking> | undefined
  #upstream: InstanceSide | undefined
  #startedAt = 0
  #responded = false
  #bad = false
  #again = false

  constructor(
    context: ProxyContext,
    member: Member,
    counters: MirrorCounters,
    pair: MirrorPair,
    request: RequestHead,
    origin: Origin,
    timeoutMs: number,
  ) {
    this.#context = context
    this.#member = member
    this.#counters = counters
    this.#pair = pair
    this.#request = request
    this.#origin = origin
    this.#deadline = context.after(timeoutMs)
  }

  begin(): void {
    this.#counters.underWay += 1
    this.#member.counters.inFlight += 1
    this.#onInstance = this.#member.instance.underWay.enter(this)
    this.#inAll = this.#context.underWay.enter(this)
    this.#attempt()
  }

  #attempt(): void {
    const { mirrorConnections: copies } = this.#member.instance
    this.#startedAt = this.#context.now()
    this.#upstream = copies.acquire(this.#again ? "none" : "any", this.#startedAt)
    this.#upstream.use(this, this.#request.method)
  }

  connected(): void {
    this.#upstream?.request.begin(this.#request, this.#origin)
    this.#upstream?.flush()
  }

  interim(): void {}
  content(): void {}
  drained(): void {}
  flush(): void {}

  head(head: ResponseHead): void {
    const ms = this.#context.now() - this.#startedAt
    this.#responded = true
    this.#bad = head.status >= 500
    this.#member.counters.responded(head.status, ms)
    this.#pair.candidate({ bad: this.#bad, ms })
  }

  ended(): void {
    const upstream = this.#upstream
    this.#leave()
    upstream?.recycle(this.#context.now())
  }

  upgraded(_head: ResponseHead, socket: Socket): void {
    socket.on("error", () => undefined)
    socket.destroy()
    this.failed("bad-response")
  }

  failed(failure: UpstreamFailure): void {
    // A broken idle connection says nothing about the candidate.
    const wasStale = failure === "reset" && this.#upstream?.reused && !this.#upstream.sawBytes
    if ((wasStale || failure === "unprocessed") && !this.#again) {
      this.#again = true
      this.#attempt()
      return
    }
    if (failure === "exhausted") {
      this.#counters.dropped += 1
      this.#leave()
      return
    }
    this.#lost(isConnectFailure(failure) ? "connect" : "reset")
  }

  tick(now: number): void {
    if (now <= this.#deadline) return
    this.#upstream?.destroy()
    // The head of the response is enough for the measurement; the rest of a long one is not awaited.
    if (this.#responded) this.#leave()
    else this.#lost("timeout")
  }

  cut(): void {
    this.#upstream?.destroy()
    if (this.#responded) this.#leave()
    else this.#lost("reset")
  }

  #lost(failure: "connect" | "timeout" | "reset"): void {
    if (this.#responded) {
      if (!this.#bad) this.#member.counters.broke(failure)
    } else {
      this.#counters.failed += 1
      this.#member.counters.failed(failure)
      this.#pair.candidate({ bad: true, ms: undefined })
    }
    this.#leave()
  }

  #leave(): void {
    this.#upstream = undefined
    this.#counters.underWay -= 1
    this.#member.counters.inFlight -= 1
    this.#member.instance.underWay.leave(this.#onInstance)
    this.#context.underWay.leave(this.#inAll)
  }
}
