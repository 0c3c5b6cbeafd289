import {
  type Intervention,
  type InterventionCause,
  isReported,
  severalClients,
} from "../../core/model/interventions.ts"
import { hashOf } from "../endpoints/sightings.ts"

type Entry = { count: number; lastAt: number; clients: readonly { hash: number; lastAt: number }[] }

/** Counts the requests of one route that the router itself has ended or refused. Times are Unix milliseconds. */
export class InterventionCounts {
  readonly #entries = new Map<InterventionCause, Entry>()

  add(cause: InterventionCause, client: string, now: number = Date.now()): void {
    const known = this.#entries.get(cause)
    const { count = 0, clients = [] } = known && isReported({ cause, lastAt: known.lastAt }, now) ? known : {}
    // Too few bits to recover an address from.
    const hash = hashOf(client) >>> 20
    const others = clients.filter((one) => one.hash !== hash).slice(1 - severalClients)
    this.#entries.set(cause, { count: count + 1, lastAt: now, clients: [...others, { hash, lastAt: now }] })
  }

  recent(now: number = Date.now()): readonly Intervention[] {
    return [...this.#entries]
      .map(([cause, { count, lastAt, clients }]) => ({
        cause,
        count,
        lastAt,
        clients: clients.filter((one) => isReported({ cause, ...one }, now)).map(({ hash }) => hash),
      }))
      .filter((one) => isReported(one, now))
  }
}
