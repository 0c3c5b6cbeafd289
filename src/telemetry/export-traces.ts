import { readFileSync } from "node:fs"
import { replaceFileSync } from "../lib/atomic-file.ts"
import { backoffMs } from "../lib/backoff.ts"
import { errorText } from "../lib/error-text.ts"
import { httpRequest } from "../lib/http-client.ts"
import type { Clock } from "../ports/clock.ts"
import type { Journal } from "../ports/journal.ts"
import type { Log } from "../ports/log.ts"
import { type Collector, otlpOf } from "./otlp.ts"
import { endedBy, rolloutTrace } from "./rollout-trace.ts"

export type TraceExport = {
  readonly collector: Collector
  readonly journal: Pick<Journal, "read" | "feed" | "end">
  /** Another control plane sends the traces of these applications. */
  readonly follows: (app: string) => boolean
  readonly clock: Clock
  readonly log: Log
  /** Holds the sequence of the last event that was examined. */
  readonly file: string
}

const pollIntervalMs = 2_000
const longestPause = 300_000

/**
 * Exports a trace for each finished rollout. The journal cursor is stored in a file, so a collector outage or
 * a restart only delays traces.
 */
export async function exportTraces(parts: TraceExport, signal: AbortSignal): Promise<void> {
  const { journal, clock, log, file } = parts
  let after: number | undefined
  let failures = 0
  while (!signal.aborted) {
    try {
      const end = await journal.end()
      // A restored journal may be shorter than the place in the file.
      after = Math.min(after ?? readCursor(file) ?? end, end)
      for (const event of await journal.feed(after, 500)) {
        if (endedBy(event) !== undefined && !parts.follows(event.stream)) {
          const trace = rolloutTrace(await journal.read(event.stream, 0), event)
          if (trace) await send(parts, otlpOf(trace, parts.collector.resource), signal)
        }
        after = event.sequence
      }
      keep(file, after)
      if (failures > 0) log.info({ part: "traces" }, "recovered")
      failures = 0
    } catch (error) {
      if (signal.aborted) return
      if (failures++ === 0) log.warn({ part: "traces" }, errorText(error))
      if (after !== undefined) keep(file, after)
    }
    await clock.sleep(backoffMs(failures + 1, { firstMs: pollIntervalMs, maxMs: longestPause }), signal)
  }
}

/** Throws if another try may succeed. A collector that rejects a trace would refuse it again. */
async function send(
  { collector: { url, headers, timeout }, log }: TraceExport,
  body: object,
  signal: AbortSignal,
): Promise<void> {
  const response = await httpRequest(url, {
    method: "POST",
    headers: { "content-type": "application/json", ...headers },
    body: JSON.stringify(body),
    signal,
    timeoutMs: timeout,
    partialBody: true,
    followRedirects: true,
  }).catch((error: unknown) => {
    throw new Error(`cannot export traces to ${URL.parse(url)?.host}: ${errorText(error)}`)
  })
  if (response.ok) return
  const because = `${URL.parse(url)?.host} returned HTTP ${response.status}`
  // The OTLP specification allows a retry for these codes only.
  if ([429, 502, 503, 504].includes(response.status)) throw new Error(`cannot export traces: ${because}`)
  log.warn({ part: "traces" }, `a trace was dropped: ${because}`)
}

function readCursor(file: string): number | undefined {
  try {
    const cursor = Number(readFileSync(file, "utf8"))
    return Number.isSafeInteger(cursor) ? cursor : undefined
  } catch {
    return undefined
  }
}

function keep(file: string, cursor: number): void {
  if (readCursor(file) === cursor) return
  replaceFileSync(file, `${cursor}\n`)
}
