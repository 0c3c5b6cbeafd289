import type { Proportion } from "../../model/proportion.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Instant } from "../../model/time.ts"
import type { ClientId } from "../../model/usage.ts"
import { namesSignIn } from "../../model/visits.ts"
import { anyOf, failures, redirects, responses, successes } from "../../responses/outcomes.ts"
import { count, is, type ResponseRule, responseRules, type States } from "../../responses/rules.ts"
import { isWrite, sentToSignIn, type Use } from "../../responses/use.ts"
import { anonymousAccess, hasSucceeded } from "./behaviour.ts"
import { checksOf } from "./checks.ts"
import type { Behaviour, EndpointEvidence, EndpointRecord, UsageRecord } from "./usage-record.ts"

/** A use that is evidence for one rule. */
export type ObservedUse = Use & {
  /** The state that shows the change; undefined if the use was as before. */
  readonly shown: string | undefined
  /** Whether it is at least similar to the change, which is enough on the previous release. */
  readonly isSimilar: boolean
  /** Whether this request has worked for this client before. */
  readonly hasPast: boolean
}

/** The evidence for one rule at one endpoint, on the release and on its predecessor. */
export type Observed = {
  readonly endpoint: string
  readonly record: EndpointRecord
  readonly rule: ResponseRule
  readonly before: Proportion
  readonly observations: readonly ObservedUse[]
}

/** A refusal depends on the client and its request, so it need not be the fault of a release. */
export const isRefusal = ({ path, onCanary }: ResponseRule): boolean =>
  path === responseRules.rejected.path || onCanary(sentToSignIn)

export function observedAt(
  endpoint: string,
  record: EndpointRecord,
  { uses }: EndpointEvidence,
  rules: readonly ResponseRule[],
  isMember: (use: Use) => boolean,
): readonly Observed[] {
  return checksOf(rules, record, uses).map(({ rule, before, statesIn }) => {
    const hasWorked = (use: Use): boolean => hasSucceeded(use) && !use.states.some(isMishap(rule))
    const all = uses.flatMap((use, index): readonly ObservedUse[] => {
      const states = statesIn(use)
      if (!states) return []
      const hasPast =
        pastOf(record, use, rule) !== undefined ||
        // A session may last longer than the record, which then lacks the user's last sign-in.
        (namesSignIn(endpoint) && isMember(use)) ||
        uses.slice(0, index).some((earlier) => isSameClient(use, earlier) && hasWorked(earlier))
      if (!hasPast && !hasWorked(use) && !mayFailAsNewcomer(endpoint, record, use, rule)) return []
      return [{ ...use, shown: states.find(rule.onCanary), isSimilar: states.some(rule.onBaseline), hasPast }]
    })
    const observations = all.filter(
      (one, index) =>
        !(isRefusal(rule) && one.isSimilar && all.slice(index + 1).some((later) => corrects(later, one))),
    )
    return { endpoint, record, rule, before, observations }
  })
}

/** Whether a browser has been signed in: it has written something, or read a page that refuses anonymous visitors. */
export const wasSignedIn = ({ endpoints }: UsageRecord, use: Use): boolean =>
  use.isBrowser &&
  Object.entries(endpoints).some(([endpoint, known]) => {
    const { outcomes = {} } = known.clients[use.client] ?? known.clients[use.origin] ?? {}
    const isPrivate = isWrite(endpoint) ? !namesSignIn(endpoint) : anonymousAccess(known).refused > 0
    const turnedAway = isWrite(endpoint) ? is(sentToSignIn) : redirects
    return isPrivate && count(outcomes, successes) > count(outcomes, turnedAway)
  })

/** A browser may have received its cookie in between. */
const isSameClient = (one: Use, other: Use): boolean =>
  one.client === other.client || one.client === other.origin || one.origin === other.client

const corrects = (later: ObservedUse, refused: ObservedUse): boolean =>
  later.pool === refused.pool && isSameClient(later, refused) && !later.isSimilar && hasSucceeded(later)

/** The states of a request that did not work, as far as this rule is concerned. */
const isMishap = (rule: ResponseRule): States =>
  isRefusal(rule) ? anyOf(failures, rule.onBaseline) : failures

/** How often the client's own requests to the endpoint did not work; undefined unless most of them did. */
export function pastOf({ clients }: Behaviour, use: Use, rule: ResponseRule): Proportion | undefined {
  const { outcomes = {} } = clients[use.client] ?? clients[use.origin] ?? {}
  const past = { k: count(outcomes, isMishap(rule)), n: count(outcomes, responses) }
  return 2 * past.k < past.n ? past : undefined
}

/**
 * A browser sends what the application's pages ask for, so its request should work without a past. That does not hold
 * for a program, or for a password.
 */
const mayFailAsNewcomer = (endpoint: string, { clients }: Behaviour, use: Use, rule: ResponseRule): boolean =>
  use.isBrowser && !(use.client in clients) && !(isRefusal(rule) && namesSignIn(endpoint))

/** The observations that count as independent: one per client and minute, and only one of a newcomer's failures. */
export function occasionsOf(observations: readonly ObservedUse[]): readonly ObservedUse[] {
  const latest = new Map<ClientId, Instant>()
  return observations
    .toSorted((a, b) => a.at - b.at)
    .filter(({ client, at, hasPast, shown }) => {
      const previous = latest.get(client)
      const isRepeated = !hasPast && shown !== undefined
      if (previous !== undefined && (isRepeated || at - previous < thresholds.usage.occasion)) return false
      latest.set(client, at)
      return true
    })
}

export const shownIn = (observations: readonly ObservedUse[]): Proportion => ({
  k: observations.filter(({ shown }) => shown !== undefined).length,
  n: observations.length,
})
