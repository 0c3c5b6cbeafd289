import type { MirrorJson, SideJson } from "../../protocol/router.ts"
import { Histogram } from "./histogram.ts"

/** The result of one side of a mirrored request. `ms` is set if there was a response. */
export type Outcome = { readonly bad: boolean; readonly ms: number | undefined }

class Side {
  requests = 0
  bad = 0
  readonly latency = new Histogram()

  add(outcome: Outcome): void {
    this.requests += 1
    if (outcome.bad) this.bad += 1
    if (outcome.ms !== undefined) this.latency.add(outcome.ms)
  }

  toJSON(): SideJson {
    return { requests: this.requests, bad: this.bad, histogram: this.latency.toJSON() }
  }
}

/** Results of mirrored requests from one route to another: both cohorts contain exactly the same requests. */
export class MirrorCounters {
  readonly to: string
  sent = 0
  dropped = 0
  failed = 0
  aborted = 0
  underWay = 0
  readonly primary = new Side()
  readonly candidate = new Side()

  constructor(to: string) {
    this.to = to
  }

  toJSON(): MirrorJson {
    const { to, sent, dropped, failed, aborted, primary, candidate } = this
    return { to, sent, dropped, failed, aborted, primary: primary.toJSON(), candidate: candidate.toJSON() }
  }
}

/** A request and its mirrored request, counted once both have ended, or not at all. */
export class MirrorPair {
  readonly #counters: MirrorCounters
  #primary: Outcome | "gone" | undefined
  #candidate: Outcome | undefined

  constructor(counters: MirrorCounters) {
    this.#counters = counters
  }

  /** `gone`: the client left, so the user's result is unknown. Only the first call counts. */
  primary(outcome: Outcome | "gone"): void {
    if (this.#primary !== undefined) return
    this.#primary = outcome
    this.#settle()
  }

  candidate(outcome: Outcome): void {
    if (this.#candidate !== undefined) return
    this.#candidate = outcome
    this.#settle()
  }

  #settle(): void {
    if (this.#primary === undefined || this.#candidate === undefined) return
    if (this.#primary === "gone") {
      this.#counters.aborted += 1
      return
    }
    this.#counters.primary.add(this.#primary)
    this.#counters.candidate.add(this.#candidate)
  }
}
