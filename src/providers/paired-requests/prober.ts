import type { Probe } from "../../core/responses/probe.ts"
import type { ProbeRequest, Prober } from "../../ports/prober.ts"
import { SenderProcess } from "./sender-process.ts"

/** The time after which the process counts as hanging; a request's own limit is much shorter. */
const probeTimeoutMs = 30_000

/** Sends and examines the requests of rehearsals in a process of their own. */
export function responseProber(): Prober {
  const prober = new SenderProcess<Probe>()
  const send = (probe: ProbeRequest): Promise<Probe> => {
    const timeout = new AbortController()
    const timer = setTimeout(() => timeout.abort(), probeTimeoutMs)
    return prober.run({ probe }, timeout.signal).finally(() => clearTimeout(timer))
  }
  // The process may have just exited, which must not let a release pass unrehearsed.
  return { probe: (probe) => send(probe).catch(() => send(probe)) }
}
