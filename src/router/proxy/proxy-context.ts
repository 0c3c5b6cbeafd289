import type { GuessLimiter } from "../../lib/guess-limiter.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { Origin } from "../http/write-head.ts"
import type { Log } from "../log.ts"
import type { Inspector } from "../samples/inspector.ts"
import type { AccessLog } from "./access-log.ts"
import type { DenseSet } from "./dense-set.ts"
import type { InFlight } from "./instance.ts"
import type { Limits } from "./limits.ts"
import type { MirrorPair } from "./mirror-counters.ts"
import type { Route } from "./route.ts"

/** An object with a deadline, which the coarse tick checks. */
export interface Ticking extends InFlight {
  tick(now: number): void
}

/** The parts that all requests of a data plane share. */
export type ProxyContext = {
  readonly limits: Limits
  readonly log: Log
  readonly accessLog: AccessLog | undefined
  readonly inspector: Inspector
  /** Milliseconds on a monotonic clock, for durations. */
  readonly now: () => number
  /** The same at the last tick, for checks that run once a tick. */
  readonly coarse: () => number
  /** Milliseconds of running time at the last tick, for deadlines. See `RunningClock`. */
  readonly lived: () => number
  /** The running time in `ms` milliseconds or up to one tick later. */
  readonly after: (ms: number) => number
  /** Requests, tunnels and mirrored requests that are in flight. */
  readonly underWay: DenseSet<Ticking>
  /** The number of requests that are being repeated now. */
  readonly replays: { active: number }
  readonly passwordGuesses: GuessLimiter
  readonly routeOf: (name: string) => Route | undefined
  readonly requestId: () => string
  /** A new value for the cookie that identifies a user. */
  readonly userId: () => string
  /** Copies a request to its route's mirror; undefined when it was not copied. */
  readonly copy: (route: Route, head: RequestHead, origin: Origin) => MirrorPair | undefined
}
