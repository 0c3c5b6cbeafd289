import type { Engine } from "../src/engine/engine.ts"
import { errorText } from "../src/lib/error-text.ts"
import { epoch } from "./policy.ts"
import type { World } from "./world.ts"

export type ControlPlaneParts = {
  /** A new engine for one life of the process. */
  readonly engine: (plane: ControlPlane, life: number) => Engine
  readonly died: (plane: ControlPlane) => void
}

/** The process of a control plane. After a crash, its pending calls never settle. */
export class ControlPlane {
  readonly name: string
  /** The number of starts; callbacks of an older life never run. */
  life = 0
  up = false
  engine: Engine | undefined
  pausedUntil = 0
  /** The speed of its clocks, and the offset of its wall clock. */
  rate = 1
  wallOffset = 0
  /** The monotonic time at the last change of `rate`. */
  #monoBase = 0
  #monoFrom = 0
  readonly #world: World
  readonly #parts: ControlPlaneParts

  constructor(name: string, world: World, parts: ControlPlaneParts) {
    this.name = name
    this.#world = world
    this.#parts = parts
  }

  start(): void {
    if (this.up) return
    this.life++
    this.up = true
    this.pausedUntil = 0
    this.#world.log(this.name, "starts")
    const engine = this.#parts.engine(this, this.life)
    this.engine = engine
    const { life } = this
    engine.start().catch((error: unknown) => {
      if (this.life !== life) return
      // `immunity serve` exits when it cannot start, and its supervisor restarts it.
      this.crash(`could not start: ${errorText(error)}`)
      this.#world.timeline.in(2_000, () => {
        this.start()
        return true
      })
    })
  }

  crash(because: string): void {
    if (!this.up) return
    this.#world.log(this.name, `dies: ${because}`)
    this.#world.callFaultAt = this.#world.timeline.now
    this.up = false
    this.engine = undefined
    this.#parts.died(this)
  }

  pause(forMs: number): void {
    this.#world.callFaultAt = this.#world.timeline.now + forMs
    this.pausedUntil = Math.max(this.pausedUntil, this.#world.timeline.now + forMs)
    this.#world.log(this.name, `stands still for ${forMs} ms`)
  }

  /** Runs a callback of this life: after a pause if there is one, and never after a crash. */
  deliver(life: number, run: () => boolean): boolean {
    if (!this.up || this.life !== life) return false
    if (this.pausedUntil > this.#world.timeline.now) {
      this.#world.timeline.at(this.pausedUntil, () => this.deliver(life, run))
      return false
    }
    return run()
  }

  mono(): number {
    return this.#monoBase + (this.#world.timeline.now - this.#monoFrom) * this.rate
  }

  wall(): number {
    return Math.floor(epoch + this.mono() + this.wallOffset)
  }

  setClockRate(rate: number): void {
    this.#monoBase = this.mono()
    this.#monoFrom = this.#world.timeline.now
    this.rate = rate
  }
}
