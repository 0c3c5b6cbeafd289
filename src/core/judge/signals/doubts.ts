import { enabledSignals, type SignalName, type SignalsPolicy } from "../../model/signals.ts"
import { isAccepted } from "../../responses/accepted.ts"
import { doubtedEndpoints } from "./endpoints.ts"
import { doubtedLogErrors } from "./logs.ts"
import type { Change } from "./regression.ts"
import { doubtedCpuUsage } from "./resources.ts"
import type { SignalsState } from "./signals.ts"
import { doubtedTraits } from "./traits.ts"
import { doubtedSteps } from "./visitors.ts"

/**
 * The changes that the signals have a first hint of. They are not corrected for the number of checks and never stop a
 * release; they only keep a window from ending before a rare fault can be proven.
 */
export function doubtsOf(state: SignalsState, signals: SignalsPolicy | undefined): readonly Change[] {
  const bySignal: Readonly<Record<SignalName, () => readonly Change[]>> = {
    endpoints: () => doubtedEndpoints(state.endpoints),
    visitors: () => doubtedSteps(state.visits),
    content: () => doubtedTraits(state.traits, "content"),
    protection: () => doubtedTraits(state.traits, "protection"),
    log_errors: () => doubtedLogErrors(state.logs),
    cpu_usage: () => doubtedCpuUsage(state.resources),
    // Every young process grows. The watch after the rollout tells a leak from a cache.
    memory_growth: () => [],
  }
  return enabledSignals(signals)
    .flatMap((name) => bySignal[name]())
    .filter(({ endpoint, path }) => !isAccepted(signals?.accept ?? [], endpoint, path))
}
