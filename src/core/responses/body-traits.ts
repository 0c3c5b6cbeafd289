import { jsonTraits } from "./json-traits.ts"
import type { Traits } from "./traits.ts"
import { trpcResults } from "./trpc-stream.ts"

/** `lines`: one JSON value per line. `events`: server-sent events. A sample may hold only the start of these two. */
export type BodyFormat = "json" | "lines" | "events"

export type Calls = {
  readonly isGraphql: boolean
  /** The body lists one result for each procedure of the request. */
  readonly isTrpcBatch: boolean
}

export function formatOf(contentType = ""): BodyFormat | undefined {
  if (/^[^;]*[/+-](?:jsonl|jsonlines|ndjson|json-seq|stream\+json)\s*(?:;|$)/i.test(contentType))
    return "lines"
  if (/^text\/event-stream/i.test(contentType)) return "events"
  return /^[^;]*[/+]json\s*(?:;|$)/i.test(contentType) ? "json" : undefined
}

/** One entry, or one for each of the first `maxResults` procedures of a batch. */
export function bodyTraits(
  text: string,
  format: BodyFormat,
  calls: Calls,
  maxResults: number,
): readonly Traits[] {
  if (format === "events") return [eventTraits(text)]
  const whole = format === "json" ? parsed(text) : undefined
  // tRPC declares its lines as application/json.
  const records = whole === undefined ? recordsOf(text, format === "lines") : undefined
  const document = records ? (trpcResults(records) ?? bothEnds(records)) : whole
  if (document === undefined) return [{ traits: [{ ...validJson, state: "invalid" }], scopes: [] }]
  const results = calls.isTrpcBatch && Array.isArray(document) ? document.slice(0, maxResults) : [document]
  return results.map((result): Traits => {
    if (result === undefined) return { traits: [], scopes: [] }
    const { traits, scopes } = jsonTraits(result, calls.isGraphql)
    return {
      traits: typeof result === "string" ? traits : [...traits, { ...validJson, state: "intact" }],
      scopes,
    }
  })
}

const validJson = { kind: "garbled", name: "body" } as const

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** Undefined unless every line is JSON. `mayBeCut`: the last line need not be complete. */
function recordsOf(text: string, mayBeCut: boolean): readonly unknown[] | undefined {
  const lines = text.replaceAll("\x1e", "").split("\n")
  const records: unknown[] = []
  for (const [index, line] of lines.entries()) {
    if (line.trim() === "") continue
    const record = parsed(line)
    if (record !== undefined) records.push(record)
    else if (!mayBeCut || index < lines.length - 1) return undefined
  }
  return records.length > 0 || mayBeCut ? records : undefined
}

/** Only the first 20 items of a list are examined, and a stream reports its failure last. */
const bothEnds = <T>(items: readonly T[]): readonly T[] =>
  items.length <= 20 ? items : [...items.slice(0, 10), ...items.slice(-10)]

/** Only errors count, because the other events of a few seconds are a matter of chance. */
function eventTraits(text: string): Traits {
  const data = bothEnds(text.match(/^data:.*/gm) ?? []).map((line) => parsed(line.slice("data:".length)))
  const hasErrorEvent = /^event: ?(?:[\w-]{1,30}[._-])?error$/im.test(text)
  const { traits } = jsonTraits(hasErrorEvent ? [{ error: true }] : data)
  const scope = "body[]"
  return {
    traits: traits.filter((trait) => trait.kind === "error" && trait.scope === scope),
    scopes: [scope],
  }
}
