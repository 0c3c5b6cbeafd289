import type { ControlPlane } from "./control-plane.ts"
import type { Fired } from "./faults.ts"
import type { RandomSite } from "./random.ts"
import type { Target } from "./scenario.ts"
import type { EventEffect, Limit, Timeline } from "./timeline.ts"

export type Call<T> = {
  readonly plane: ControlPlane
  readonly life: number
  readonly target: Target
  readonly verb: string
  readonly act: () => T
  readonly signal?: AbortSignal
}

/** The caller, target and verb of calls, with the names that are derived from them. */
export type Link = {
  readonly site: string
  /** The name of this link in partitions. */
  readonly cut: string
  readonly from: string
  readonly to: Target
  readonly verb: string
  readonly told: string
  /** The random transit times in each direction. */
  readonly there: RandomSite
  readonly back: RandomSite
  /** The number of calls on this link. */
  calls: number
}

/** The network that carries the calls. */
type Network = {
  readonly timeline: Timeline
  readonly cut: ReadonlySet<string>
  /** Called when a call takes effect. */
  readonly reached: (link: Link) => void
  /** Ends the caller because of its call; false when it ended before. */
  readonly diesOf: (fault: Fired, call: Pick<Call<unknown>, "plane" | "life">) => boolean
}

/** The timeout of calls without a signal, as in the adapters of store and repository. */
const patience = 6_000

/** A call in transit: it arrives once or twice and gets a response, unless a fault prevents that. */
export class NetworkCall<T> {
  readonly #network: Network
  readonly #call: Call<T>
  readonly #link: Link
  readonly #fault: Fired | undefined
  readonly #resolve: (value: T) => void
  readonly #reject: (reason: unknown) => void
  readonly #aborted = (): void => void this.#close(() => this.#reject(this.#call.signal?.reason))
  #isOpen = true
  #limit: Limit | undefined

  constructor(
    network: Network,
    call: Call<T>,
    link: Link,
    fault: Fired | undefined,
    resolve: (value: T) => void,
    reject: (reason: unknown) => void,
  ) {
    this.#network = network
    this.#call = call
    this.#link = link
    this.#fault = fault
    this.#resolve = resolve
    this.#reject = reject
  }

  start(): void {
    const { timeline, cut } = this.#network
    const { signal, target } = this.#call
    const fault = this.#fault
    if (signal?.aborted) return this.#aborted()
    signal?.addEventListener("abort", this.#aborted)
    if (!signal || target === "source")
      this.#limit = timeline.limit(patience, () => this.#fail(`${target}: no answer`))
    const takes = this.#link.there.between(1, 15)
    if (cut.has(this.#link.cut) || fault?.kind === "drop") return
    if (fault?.kind === "refuse") return timeline.in(takes, () => this.#fail(`${target}: connection refused`))
    timeline.in(takes + (fault?.kind === "delay" ? fault.forMs : 0), () => this.#arrive(true))
    if (fault?.kind === "duplicate") timeline.in(takes + fault.forMs, () => this.#arrive(false))
  }

  #arrive(isResponse: boolean): EventEffect {
    const { cut, timeline } = this.#network
    const link = this.#link
    const fault = this.#fault
    if (cut.has(link.cut)) return false
    this.#network.reached(link)
    let settle: () => void
    try {
      const value = this.#call.act()
      settle = () => this.#resolve(value)
    } catch (error) {
      settle = () => this.#reject(error)
    }
    if (fault?.kind === "crash-after") return this.#network.diesOf(fault, this.#call)
    if (!isResponse || fault?.kind === "lost-ack") return "unheard"
    const back = link.back.between(1, 15) + (fault?.kind === "slow-ack" ? fault.forMs : 0)
    timeline.in(back, () => !cut.has(link.cut) && this.#close(settle))
    return "unheard"
  }

  #fail(because: string): boolean {
    return this.#close(() => this.#reject(new Error(because)))
  }

  /** Settles the call once, as soon as the caller runs. */
  #close(settle: () => void): boolean {
    const { plane, life, signal } = this.#call
    return plane.deliver(life, () => {
      if (!this.#isOpen) return false
      this.#isOpen = false
      if (this.#limit) this.#limit.isLifted = true
      signal?.removeEventListener("abort", this.#aborted)
      settle()
      return true
    })
  }
}
