import type { Duration, Instant } from "../../model/time.ts"
import type { UsageSymptom, Verification } from "../../model/usage.ts"
import { isAccepted } from "../../responses/accepted.ts"
import { responses } from "../../responses/outcomes.ts"
import { count, is, responseRules } from "../../responses/rules.ts"
import { isUsual } from "./behaviour.ts"
import type { Behaviour, KeptRead, UsageRecord } from "./usage-record.ts"

/** An older failure has had its chance, and the router may have forgotten it. */
const recentFor: Duration = 60_000

/** One failure does not tell how many requests a fault affects, so its end needs as many successes as a rare one's. */
const assumedRate = 0.2

const repeatedTypes = ["type:HTML", "type:JSON"]

/** The symptoms of the failed requests that are worth repeating, because such requests have worked for their clients. */
export function failedReadsIn(
  record: UsageRecord,
  { rollout, accept, clearedAt, signals }: Verification,
  now: Instant,
): readonly UsageSymptom[] {
  if (!signals.includes("endpoints")) return []
  return (record.keptReads ?? []).toReversed().flatMap((read) => {
    const { endpoint, at, client } = read
    const known = record.endpoints[endpoint]
    const evidence = record.trials[rollout]?.[endpoint]
    if (read.pool !== rollout || at <= Math.max(clearedAt, now - recentFor) || !known || !evidence) return []
    const type = usualTypeOf(known)
    const { path } = responseRules.serverError
    const change = { endpoint, path, variant: "5xx", state: "status:500", severity: "failure" } as const
    const hasWorked = hasWorkedFor(read, known) || hasWorkedFor(read, evidence.behaviour)
    if (type === undefined || !hasWorked || isAccepted(accept, change)) return []
    return {
      kind: "usage",
      because: `${endpoint} returned 500, although it has worked for this client`,
      since: at,
      foundAt: now,
      changes: [change],
      clients: [client],
      rate: assumedRate,
      lastWorkedOn: known.pool,
      failedRead: { request: read.keptAs, type },
    } as const
  })
}

/** Undefined unless the endpoint mostly returns 200 with HTML, or mostly with JSON. A cached response is left aside. */
function usualTypeOf(known: Behaviour): string | undefined {
  const uncached = count(known.counts, responses) - count(known.counts, is("status:304"))
  return isUsual(known) ? repeatedTypes.find((type) => 2 * (known.counts[type] ?? 0) > uncached) : undefined
}

const hasWorkedFor = ({ client, origin }: KeptRead, { clients }: Behaviour): boolean =>
  [client, origin].some((id) => count(clients[id]?.outcomes ?? {}, is("status:200", "status:304")) > 0)
