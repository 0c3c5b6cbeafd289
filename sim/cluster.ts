import { createEngine } from "../src/engine/engine.ts"
import { Checks } from "./check/checks.ts"
import { ControlPlane } from "./control-plane.ts"
import { controlPlanePorts } from "./control-plane-ports.ts"
import type { Faults, Fired } from "./faults.ts"
import { type Call, type Link, NetworkCall } from "./network-call.ts"
import type { Scenario, Target } from "./scenario.ts"
import { World } from "./world.ts"

/** The simulated world with its control planes, the network between them, and the rules that watch all. */
export class Cluster extends World {
  readonly planes: readonly ControlPlane[]
  readonly check: Checks
  readonly #links = new Map<ControlPlane, Readonly<Record<Target, Map<string, Link>>>>()

  constructor(scenario: Scenario, faults: Faults, tracing = false) {
    super(scenario, faults, tracing)
    if (scenario.managed) this.server.manageGroups()
    this.check = new Checks(this)
    this.server.observer = this.check
    const parts = {
      engine: (plane: ControlPlane, life: number) => createEngine(controlPlanePorts(this, plane, life)),
      died: ({ name }: ControlPlane) => this.check.planeDied(name),
    }
    this.planes = Array.from(
      { length: scenario.replicas },
      (_, i) => new ControlPlane(`plane${i + 1}`, this, parts),
    )
  }

  /** One call over the network, with its faults. A caller that died never gets the response. */
  call<T>(call: Call<T>): Promise<T> {
    const { plane, life } = call
    if (!plane.up || plane.life !== life) return new Promise(() => {})
    const link = this.#linkOf(plane, call.target, call.verb)
    const fault = this.faults.next(link.site, ++link.calls, this.timeline.now)
    if (fault) this.#recordFault(fault)
    if (fault?.kind === "crash-before") {
      this.timeline.in(0, () => this.#crash(plane, life, fault))
      return new Promise(() => {})
    }
    return new Promise<T>((resolve, reject) => {
      new NetworkCall(this, call, link, fault, resolve, reject).start()
    })
  }

  /** A call takes effect. */
  reached({ from, to, verb, told }: Link): void {
    const { now } = this.timeline
    this.digest.addNumber(now)
    this.digest.add(told)
    if (this.tracing) this.lines.push({ at: now, from, to, text: verb })
  }

  /** The caller crashes because of its call. */
  diesOf(fault: Fired, { plane, life }: Pick<Call<unknown>, "plane" | "life">): boolean {
    return this.#crash(plane, life, fault)
  }

  /** Ways are cached, since a world has few of them and many calls. */
  #linkOf(plane: ControlPlane, to: Target, verb: string): Link {
    let known = this.#links.get(plane)
    if (!known) {
      known = { store: new Map(), agent: new Map(), source: new Map(), notifier: new Map() }
      this.#links.set(plane, known)
    }
    const link = known[to].get(verb)
    if (link) return link
    const cut = `${plane.name}>${to}`
    const site = `${cut}.${verb}`
    const made: Link = {
      site,
      cut,
      from: plane.name,
      to,
      verb,
      told: `${plane.name}${to}${verb}`,
      there: this.chance.at(`way ${site}`),
      back: this.chance.at(`back ${site}`),
      calls: 0,
    }
    known[to].set(verb, made)
    return made
  }

  #recordFault(fault: Fired): void {
    this.markFault()
    this.callFaultAt = this.timeline.now
    if (this.tracing)
      this.note(fault.site.split(">")[0] ?? "", `FAULT ${fault.kind} on ${fault.site}#${fault.count}`)
    this.digest.add(`!${fault.kind}`)
  }

  #crash(plane: ControlPlane, life: number, fault: Fired): boolean {
    if (!plane.up || plane.life !== life) return false
    this.markFault()
    plane.crash(`${fault.kind} at ${fault.site}`)
    this.timeline.in(fault.forMs, () => {
      this.markFault()
      plane.start()
      return true
    })
    return true
  }
}
