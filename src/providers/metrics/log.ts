import { readLinePattern } from "../../core/model/line-pattern.ts"
import type { Instant } from "../../core/model/time.ts"
import { LogCursor, logSize } from "../../lib/log-cursor.ts"
import type { Agent } from "../../ports/agent.ts"
import { type MetricsSource, NoData } from "../../ports/metrics.ts"
import { queryEachInstance } from "./per-instance.ts"
import { withSource } from "./source-error.ts"

export type LogReader = Pick<Agent, "log">

/** How far a log was counted, and when. */
type Progress = { readonly at: Instant; readonly agent: LogReader; readonly cursor: LogCursor }

/** An agent responds with at most this many bytes. */
const piece = 256 * 1024
/** Maximum bytes of an instance's log between two queries. */
const maxBytes = 4 * 1024 * 1024
/** The longest part of a line that is compared. */
const maxLineLength = 64 * 1024
const keepMs = 10 * 60_000

/**
 * Counts the lines of each instance's log that match a pattern. The first query finds the end of the log;
 * lines are counted from then on, and again after a gap.
 */
export function logMetrics(agents: ReadonlyMap<string, LogReader>): MetricsSource {
  const cursors = new Map<string, Progress>()
  return {
    async observe({ app, metric, cohort, from, to }, signal) {
      const { source } = metric
      if (source.type !== "log")
        throw new Error(`metric ${metric.name} comes from ${source.type}, not from logs`)
      const matches = readLinePattern(source.query)
      for (const [key, { at }] of cursors) if (at < to - keepMs) cursors.delete(key)
      return queryEachInstance(cohort.instances, async (instance) => {
        const key = JSON.stringify([app, metric.name, source.query, instance])
        const known = cursors.get(key)
        cursors.delete(key)
        try {
          if (known?.at !== from) {
            cursors.set(key, { at: to, ...(await endOfLog(agents, instance, signal)) })
            return undefined
          }
          const lines = await linesSince(known, instance, signal)
          cursors.set(key, { ...known, at: to })
          return { kind: "events", events: lines.filter(matches).length, exposure: (to - from) / 1_000 }
        } catch (error) {
          throw withSource(`cannot read ${metric.name} from the log of ${instance}`, error)
        }
      })
    },
  }
}

async function endOfLog(
  agents: ReadonlyMap<string, LogReader>,
  instance: string,
  signal: AbortSignal,
): Promise<Pick<Progress, "agent" | "cursor">> {
  for (const agent of agents.values()) {
    // Other servers may be unreachable.
    const size = await logSize((from) => agent.log({ instance }, from, 1, signal)).catch(() => undefined)
    if (size !== undefined) return { agent, cursor: new LogCursor(size) }
  }
  throw new NoData("the log is not on any reachable server")
}

async function linesSince(
  { agent, cursor }: Progress,
  instance: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const lines: string[] = []
  const start = cursor.position
  for (;;) {
    const chunk = await cursor.next((from) => agent.log({ instance }, from, piece, signal))
    if (!chunk) throw new NoData("the log was removed from its server")
    if (chunk.stale !== undefined) throw new NoData(`the log is not being copied: ${chunk.stale}`)
    if (chunk.bytes === 0) return lines
    if (cursor.position - start > maxBytes || chunk.bytes > Buffer.byteLength(chunk.text))
      throw new Error("the log grew faster than it can be read; reduce the source's `every`, or log less")
    lines.push(...cursor.linesOf(chunk.text, maxLineLength))
  }
}
