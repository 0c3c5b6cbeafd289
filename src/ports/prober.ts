import type { Probe } from "../core/responses/probe.ts"
import type { AnonymousRequest } from "../core/responses/repeatable.ts"

export type ProbeRequest = AnonymousRequest & {
  /** The instance's private `host:port`. */
  readonly address: string
  /** The rules of the default signals by which the response is examined. */
  readonly signals: { readonly content: boolean; readonly protection: boolean }
}

/** Sends the requests of rehearsals, one GET each, and never follows a redirect. */
export interface Prober {
  /** Rejects only if the prober itself fails. */
  probe(request: ProbeRequest): Promise<Probe>
}
