import type { Kysely, Selectable, Transaction } from "kysely"
import { canonicalJson } from "../core/model/canonical-json.ts"
import type { Clock } from "../ports/clock.ts"
import type { Append, AppendOutcome, StoredEvent } from "../ports/journal.ts"
import { decodeEvent, encodeEvent, storedEventType } from "../protocol/legacy/stored-names.ts"
import { chainHash, chainStart } from "./chain.ts"
import type { Dialect } from "./dialect.ts"
import { heldLeases } from "./held-lease.ts"
import { isKilled } from "./kill-switch.ts"
import type { Tables } from "./tables.ts"

/** Rows per statement: a database binds only some ten thousand values at once. */
const rowsTogether = 500

/** `version`: of the last event that was written, or that the decision was based on. */
export type Decided = { readonly outcome: AppendOutcome; readonly version: number }

type Row = Omit<Selectable<Tables["event"]>, "sequence">

/**
 * Appends to several streams in one transaction; a refused one does not affect the others. Each stream and
 * each command may appear only once.
 */
export async function appendBatch(
  trx: Transaction<Tables>,
  appends: readonly Append[],
  clock: Clock,
  { locksRows }: Pick<Dialect, "locksRows">,
): Promise<readonly Decided[]> {
  const commands = appends.flatMap(({ command }) => command?.id ?? [])
  const results = commands.length > 0 ? await resultsOf(trx, commands) : new Map<string, unknown>()
  const writers = appends.map(({ stream, epoch }) => ({ app: stream, epoch }))
  const held = await heldLeases(trx, writers, locksRows)
  const ends = await endsOf(trx, appends)
  const killed = appends.some(({ unlessKilled }) => unlessKilled) && (await isKilled(trx))
  const decided = appends.map((append): Decided | { readonly rows: readonly Row[] } => {
    const { stream, expected, command } = append
    const refused = (outcome: AppendOutcome): Decided => ({ outcome, version: expected })
    // Checked first, so that a repeated command gets its result regardless of the lease holder.
    if (command && results.has(command.id))
      return refused({ kind: "duplicate", result: results.get(command.id) })
    if (!held.has(stream)) return refused({ kind: "fenced" })
    if (killed && append.unlessKilled) return refused({ kind: "killed" })
    const previous = ends.get(stream)
    if (previous === undefined) return refused({ kind: "conflict" })
    return { rows: rowsOf(append, previous) }
  })
  const written = appends.filter((_, i) => "rows" in (decided[i] ?? {}))
  const sequences = await insertEvents(
    trx,
    decided.flatMap((one) => ("rows" in one ? one.rows : [])),
  )
  const notices = written.flatMap(({ outbox }) => outbox)
  for (let from = 0; from < notices.length; from += rowsTogether)
    await trx
      .insertInto("outbox")
      .values(
        notices
          .slice(from, from + rowsTogether)
          .map((notice) => ({ attempts: 0, due_at: 0, last_error: null, notice: canonicalJson(notice) })),
      )
      .execute()
  const done = written.flatMap(({ stream, command }) =>
    command
      ? [{ id: command.id, stream, at: clock.now(), result: canonicalJson(command.result ?? null) }]
      : [],
  )
  if (done.length > 0) await trx.insertInto("command").values(done).execute()
  return decided.map((one, i): Decided => {
    if ("outcome" in one) return one
    const stored = one.rows.map((row) =>
      toStored({ ...row, sequence: sequences.get(placeOf(row)) ?? Number.NaN }),
    )
    const version = (appends[i]?.expected ?? 0) + stored.length
    return { outcome: { kind: "appended", stored }, version }
  })
}

/** The last hash of each stream that ends at the expected version; other streams are left out. */
async function endsOf(
  trx: Transaction<Tables>,
  appends: readonly Append[],
): Promise<ReadonlyMap<string, string>> {
  // Streams have no gaps, so a stream ends at a version that exists and has no successor.
  const rows = await trx
    .selectFrom("event")
    .select(["stream", "version", "hash"])
    .where((eb) =>
      eb.or(
        appends.map(({ stream, expected }) =>
          eb.and([eb("stream", "=", stream), eb("version", "in", [expected, expected + 1])]),
        ),
      ),
    )
    .execute()
  const found = new Map(rows.map((row) => [placeOf(row), row.hash]))
  return new Map(
    appends.flatMap(({ stream, expected }) => {
      const last = expected === 0 ? chainStart : found.get(placeOf({ stream, version: expected }))
      const isLast = !found.has(placeOf({ stream, version: expected + 1 }))
      return last !== undefined && isLast ? [[stream, last] as const] : []
    }),
  )
}

function rowsOf({ stream, expected, epoch, events, command }: Append, end: string): readonly Row[] {
  let previous = end
  return events.map((recorded, i) => {
    const link = {
      stream,
      version: expected + i + 1,
      at: recorded.at,
      by: storable(recorded.by),
      because: storable(recorded.because),
      body: canonicalJson(encodeEvent(recorded.event)),
    }
    const hash = chainHash(link, previous)
    const row = {
      ...link,
      epoch,
      command_id: command?.id ?? null,
      kind: storedEventType(recorded.event.type),
      prev_hash: previous,
      hash,
    }
    previous = hash
    return row
  })
}

/** The new sequences by stream and version; they rise in the order of the rows. */
async function insertEvents(
  trx: Transaction<Tables>,
  rows: readonly Row[],
): Promise<ReadonlyMap<string, number>> {
  const sequences = new Map<string, number>()
  for (let from = 0; from < rows.length; from += rowsTogether) {
    const stored = await trx
      .insertInto("event")
      .values(rows.slice(from, from + rowsTogether))
      .returning(["stream", "version", "sequence"])
      .execute()
    for (const row of stored) sequences.set(placeOf(row), row.sequence)
  }
  return sequences
}

const placeOf = ({ stream, version }: { readonly stream: string; readonly version: number }): string =>
  `${version} ${stream}`

/**
 * Replaces lone surrogates and NUL, which some databases return changed, so that they would look like damage.
 */
const storable = (text: string): string => text.toWellFormed().replaceAll("\0", "\ufffd")

/** The stored results of the commands that took effect before. */
export async function resultsOf(
  db: Kysely<Tables>,
  ids: readonly string[],
): Promise<ReadonlyMap<string, unknown>> {
  const rows = await db.selectFrom("command").select(["id", "result"]).where("id", "in", ids).execute()
  return new Map(rows.map(({ id, result }) => [id, JSON.parse(result)]))
}

/** Restores the event from its row. */
export function toStored(row: Selectable<Tables["event"]>): StoredEvent {
  const { stream, version, sequence, hash, at, by, because, body } = row
  // The cast is safe: only `append` writes rows, and the hash chain shows that they are unchanged.
  return { stream, version, sequence, hash, at, by, because, event: decodeEvent(JSON.parse(body)) }
}
