import type { Journal, StoredEvent } from "../../ports/journal.ts"
import { storedEventType } from "../../protocol/legacy/stored-names.ts"
import type { Api } from "../api.ts"
import { reads } from "../contract/reads.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { guardReading, maySee } from "../private-reading.ts"
import { entryOf } from "../views/rollout-view.ts"
import { routeOf } from "./route.ts"

const heartbeatEvery = 15_000
const maxBehind = 1_000
const maxClients = 200

/**
 * One stream of all events, resumable by `Last-Event-ID`; a slow reader is disconnected, never waited for.
 */
export function eventRoutes(api: Api, parts: ApiParts): void {
  let clients = 0
  api.route({
    ...routeOf(reads.events),
    handler: async (request, reply) => {
      if (clients >= maxClients) {
        reply.header("retry-after", "5")
        throw new ApiError(
          "too-many-listeners",
          `the event stream is at its limit of ${maxClients} connections; retry in a few seconds`,
        )
      }
      clients++
      reply.hijack()
      const { raw } = reply
      raw.writeHead(200, {
        "content-type": "text/event-stream; charset=utf-8",
        "cache-control": "no-store",
        "x-accel-buffering": "no",
      })
      raw.write("retry: 2000\n\n")
      // A credential may be revoked, expire or lose a role while the stream is open.
      const staysOpen = (): boolean => {
        try {
          guardReading(request, parts)
        } catch {
          raw.end()
        }
        return !raw.writableEnded
      }
      const send = (text: string): boolean => staysOpen() && raw.write(text)
      const nameOf = ({ event }: StoredEvent): string =>
        request.query.as === "message" ? "message" : storedEventType(event.type)
      let sent = 0
      const write = (stored: StoredEvent) => {
        if (stored.sequence <= sent || (request.query.app && stored.stream !== request.query.app)) return
        if (!staysOpen() || !maySee(request, parts, stored.stream)) return
        sent = stored.sequence
        if (raw.writableLength > 1_000_000) raw.destroy()
        else
          raw.write(
            `id: ${idOf(stored)}\nevent: ${nameOf(stored)}\ndata: ${JSON.stringify({ app: parts.engine.names.present(stored.stream), ...entryOf(stored) })}\n\n`,
          )
      }
      // New events wait while past ones are read, so that none is skipped in between.
      const waiting: StoredEvent[] = []
      let live = false
      const stop = parts.engine.listen((stored) => (live ? write(stored) : waiting.push(stored)))
      const beat = setInterval(() => send(": still here\n\n"), heartbeatEvery)
      raw.on("close", () => {
        clients--
        clearInterval(beat)
        stop()
      })
      const after = placeIn(String(request.headers["last-event-id"] ?? request.query.after ?? ""))
      try {
        if (after && !(await isCursorValid(parts.journal, after))) send(await anew(parts.journal))
        else if (after) {
          const missed = await parts.journal.feed(after.sequence, maxBehind, request.query.app)
          if (missed.length === maxBehind) send("event: reset\ndata: {}\n\n")
          for (const stored of missed) write(stored)
        }
      } catch {
        // Missed events are unreadable right now. Closing the connection makes the client retry.
        raw.destroy()
        return
      }
      live = true
      for (const stored of waiting) write(stored)
    },
  })
}

type Cursor = { readonly sequence: number; readonly hash: string }

/** Enough of a hash to tell two histories of one journal apart. */
const shown = 12

/** After a restore from an older backup, numbers are used again; with the hash, an ID stays unique. */
const idOf = ({ sequence, hash }: Cursor): string => `${sequence}-${hash.slice(0, shown)}`

/** A number alone names a place in any history of the journal. */
function placeIn(id: string): Cursor | undefined {
  const [, sequence, hash = ""] = /^(\d{1,15})(?:-([0-9a-f]*))?$/.exec(id) ?? []
  return sequence === undefined ? undefined : { sequence: Number(sequence), hash }
}

/** Whether the journal still contains the last event that the client received. */
async function isCursorValid(journal: Journal, { sequence, hash }: Cursor): Promise<boolean> {
  if (hash === "") return sequence <= (await journal.end())
  const [found] = await journal.feed(sequence - 1, 1)
  return found?.sequence === sequence && found.hash.startsWith(hash)
}

/** Makes the client reload its state; the stream continues from the newest event. */
async function anew(journal: Journal): Promise<string> {
  const [newest] = await journal.feed((await journal.end()) - 1, 1)
  const because =
    "the journal was rewound and no longer contains the last event that you received. Reload your state"
  return `id: ${newest ? idOf(newest) : ""}\nevent: reset\ndata: ${JSON.stringify({ because })}\n\n`
}
