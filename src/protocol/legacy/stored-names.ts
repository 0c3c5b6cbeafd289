// Released versions stored and published events under other names than the code uses. Audit hashes cover those
// names, so events keep them in the store, in exports, in webhooks and in metrics.
import type { Event } from "../../core/state/events.ts"
import type { Hold } from "../../core/state/rollout.ts"

type Pair<Current extends string = string> = readonly [current: Current, stored: string]

const eventTypes: readonly Pair<Event["type"]>[] = [
  ["evaluated", "looked"],
  ["hook-called", "hook-asked"],
  ["hook-responded", "hook-answered"],
  ["responses-accepted", "answers-accepted"],
  ["responses-withdrawn", "answers-withdrawn"],
  ["capacity-lacking", "room-lacking"],
]

const holdReasons: readonly Pair<Hold["why"]>[] = [
  ["no-data", "blind"],
  ["baseline-unhealthy", "sick-world"],
  ["no-capacity", "no-room"],
]

/** `at`: the path to an object, where `*` stands for each item of a list. */
type Rename = { readonly at: readonly string[] } & (
  | { readonly key: Pair }
  | { readonly field: string; readonly values: readonly Pair[] }
)

/** By current event type. Paths are exact, so that names chosen by users are never translated. */
const renames = new Map<Event["type"], readonly Rename[]>([
  ["evaluated", [{ at: [], key: ["evaluation", "look"] }]],
  ["held", [{ at: ["hold"], field: "why", values: holdReasons }]],
  [
    "commit-found",
    [
      { at: ["policy", "regions", "*", "compare"], key: ["noDataTimeout", "blindLimit"] },
      { at: ["policy", "regions", "*", "compare"], field: "undecided", values: [["approve", "ask"]] },
      { at: ["policy", "surge"], field: "then", values: [["approve", "ask"]] },
      { at: ["policy", "hooks", "*"], key: ["webhook", "ask"] },
    ],
  ],
])

/** An event as every version stores and publishes it. */
export type EncodedEvent = { readonly type: string }

export function encodeEvent(event: Event): EncodedEvent {
  const type = storedEventType(event.type)
  return translateFields(
    type === event.type ? event : { ...event, type },
    event.type,
    toStored,
  ) as EncodedEvent
}

/** Leaves anything that it does not know unchanged, so that `evolve` can report an event of a newer version. */
export function decodeEvent(stored: unknown): Event {
  if (!isObject(stored)) return stored as Event
  const type = translate(eventTypes, stored.type, toCurrent) as Event["type"]
  return translateFields(type === stored.type ? stored : { ...stored, type }, type, toCurrent) as Event
}

export const storedEventType = (type: Event["type"]): string => translate(eventTypes, type, toStored)

export const storedHoldReason = (why: Hold["why"]): string => translate(holdReasons, why, toStored)

type Direction = (pair: Pair) => readonly [from: string, to: string]
const toStored: Direction = (pair) => pair
const toCurrent: Direction = ([current, stored]) => [stored, current]

function translate<T>(pairs: readonly Pair[], value: T, direction: Direction): T | string {
  const pair = pairs.find((candidate) => direction(candidate)[0] === value)
  return pair ? direction(pair)[1] : value
}

const translateFields = (event: unknown, type: Event["type"], direction: Direction): unknown =>
  (renames.get(type) ?? []).reduce((value, rename) => update(value, rename.at, rename, direction), event)

function update(value: unknown, path: readonly string[], rename: Rename, direction: Direction): unknown {
  const [step, ...rest] = path
  if (step === "*")
    return Array.isArray(value) ? value.map((item) => update(item, rest, rename, direction)) : value
  if (!isObject(value)) return value
  if (step !== undefined)
    return step in value ? { ...value, [step]: update(value[step], rest, rename, direction) } : value
  if ("field" in rename)
    return rename.field in value
      ? { ...value, [rename.field]: translate(rename.values, value[rename.field], direction) }
      : value
  const [from, to] = direction(rename.key)
  const { [from]: renamed, ...others } = value
  return from in value ? { ...others, [to]: renamed } : value
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value)
