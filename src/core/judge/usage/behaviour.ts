import { plusCounts } from "../../model/counts.ts"
import type { Counts } from "../../model/signals.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Duration } from "../../model/time.ts"
import { anyOf, rejections, responses, successes } from "../../responses/outcomes.ts"
import { count, is, type States } from "../../responses/rules.ts"
import { examined, type Trait, type TraitId, type Traits } from "../../responses/traits.ts"
import { type ReportedUse, sentToSignIn, type Use } from "../../responses/use.ts"
import type { Behaviour, ClientRecord, TraitRecord } from "./usage-record.ts"

export const noBehaviour: Behaviour = {
  counts: {},
  samples: 0,
  scopes: {},
  traits: {},
  clients: {},
  usedAt: 0,
}

/** Beyond `uses` and `samples`, all counts are halved. */
const limits = { uses: 400, samples: 100, traits: 100, scopes: 100, clients: 64 }

/** A client that succeeds this soon after a refusal has corrected its own mistake. */
const correctedWithin: Duration = 5 * 60_000

export const traitKey = ({ kind, name }: TraitId): string => `${kind} ${name}`

export const hasSucceeded = ({ states }: Use): boolean => states.some(successes)

export const isRefused = ({ states }: Use): boolean =>
  states.some(rejections) || states.includes(sentToSignIn)

export const isSampled = (traits: Traits | undefined): traits is Traits =>
  traits?.scopes.includes(examined.content) === true

/** Whether an endpoint has worked often enough for a release to be compared with it. */
export const isUsual = ({ counts }: Behaviour): boolean =>
  count(counts, successes) >= thresholds.usage.verified

/** How often anonymous clients were served and refused. */
export function anonymousAccess({ traits }: Behaviour): {
  readonly served: number
  readonly refused: number
} {
  const { served = 0, refused = 0 } = traits[traitKey({ kind: "access", name: "" })]?.states ?? {}
  return { served, refused }
}

export function withUse(before: Behaviour, use: ReportedUse): Behaviour {
  const { at, states, traits } = use
  const latest = before.clients[use.client] ?? before.clients[use.origin]
  // Only the last refusal of a series stays, and none if the client then succeeds.
  const mistake = (latest && at - latest.at < correctedWithin && latest.refusal) || []
  const add = (counts: Counts, matches: States): Counts =>
    plusCounts(without(counts, mistake.filter(matches)), ones(states.filter(matches), 1))
  const counts = add(before.counts, () => true)
  const clients = [use.client, use.origin].map((id): [number, ClientRecord] => {
    const outcomes = bounded(add(before.clients[id]?.outcomes ?? {}, isOutcome))
    return [id, { isBrowser: use.isBrowser, outcomes, at, ...(isRefused(use) && { refusal: states }) }]
  })
  const sample: Behaviour = {
    ...noBehaviour,
    samples: Number(isSampled(traits)),
    scopes: ones(traits?.scopes ?? [], 1),
    traits: Object.fromEntries((traits?.traits ?? []).map((one) => [traitKey(one), recordOf(one, use)])),
    usedAt: at,
  }
  return merged({ ...before, counts, clients: { ...before.clients, ...Object.fromEntries(clients) } }, sample)
}

const recordOf = ({ kind, state, scope }: Trait, { client }: Use): TraitRecord => ({
  ...(scope !== undefined && { scope }),
  states: { [state]: 1 },
  ...((kind === "field" || kind === "flag") && { onlyClient: client }),
})

export function merged(older: Behaviour, newer: Behaviour): Behaviour {
  const clients = Object.entries(newer.clients).map(([id, own]): [string, ClientRecord] => [
    id,
    { ...own, outcomes: plusCounts(older.clients[Number(id)]?.outcomes ?? {}, own.outcomes) },
  ])
  const all = Object.entries<ClientRecord>({ ...older.clients, ...Object.fromEntries(clients) })
  return {
    ...samplesOf(older, newer),
    counts: bounded(plusCounts(older.counts, newer.counts)),
    clients: Object.fromEntries(
      all.length > limits.clients ? all.sort(([, a], [, b]) => b.at - a.at).slice(0, limits.clients) : all,
    ),
    usedAt: Math.max(older.usedAt, newer.usedAt),
  }
}

function samplesOf(older: Behaviour, newer: Behaviour): Pick<Behaviour, "samples" | "scopes" | "traits"> {
  const added = Object.entries(newer.traits)
  if (added.length === 0 && newer.samples === 0) return older
  const traits = new Map(Object.entries(older.traits))
  for (const [key, { onlyClient, ...trait }] of added) {
    const known = traits.get(key)
    // A sign of failure that was left out would look new, so fields give way to the other traits.
    if (!known && traits.size >= limits.traits * (key.startsWith("field ") ? 1 : 2)) continue
    const isPersonal = onlyClient !== undefined && (!known || known.onlyClient === onlyClient)
    const states = plusCounts(known?.states ?? {}, trait.states)
    traits.set(key, { ...trait, states, ...(isPersonal && { onlyClient }) })
  }
  const samples = older.samples + newer.samples
  const scopes = Object.fromEntries(
    Object.entries(plusCounts(older.scopes, newer.scopes)).slice(0, limits.scopes),
  )
  if (samples <= limits.samples) return { samples, scopes, traits: Object.fromEntries(traits) }
  const kept = [...traits].map(([key, trait]) => [key, { ...trait, states: halved(trait.states) }] as const)
  return {
    samples: Math.floor(samples / 2),
    scopes: halved(scopes),
    traits: Object.fromEntries(kept.filter(([, { states }]) => Object.keys(states).length > 0)),
  }
}

const ones = (states: readonly string[], each: number): Counts =>
  Object.fromEntries(states.map((state) => [state, each]))

const without = (counts: Counts, states: readonly string[]): Counts =>
  Object.fromEntries(Object.entries(plusCounts(counts, ones(states, -1))).filter(([, n]) => n > 0))

const isOutcome = anyOf(responses, is(sentToSignIn))

const bounded = (counts: Counts): Counts => (count(counts, responses) > limits.uses ? halved(counts) : counts)

const halved = (counts: Counts): Counts =>
  Object.fromEntries(
    Object.entries(counts).flatMap(([state, n]) => (n > 1 ? [[state, Math.floor(n / 2)]] : [])),
  )
