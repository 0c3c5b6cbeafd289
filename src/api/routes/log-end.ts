import { stripVTControlCharacters } from "node:util"
import type { InstanceId, RolloutNumber } from "../../core/model/ids.ts"
import type { Recorded } from "../../core/state/events.ts"
import { LogCursor, logSize } from "../../lib/log-cursor.ts"
import type { Agent } from "../../ports/agent.ts"
import type { ApiParts } from "../parts.ts"
import { possibleOwners, recordedOwners } from "./log.ts"

/** Only the tail of a log reflects the current state. */
const maxBytes = 1024 * 1024
const piece = 256 * 1024
const patience = 3_000
const shown = { lines: 20, bytes: 8_192, width: 300 }

/** The last lines of a rollout's newest instance; undefined where no server has any. */
export async function readLastLines(
  parts: ApiParts,
  rollout: number,
  events: readonly Recorded[],
): Promise<{ readonly instance: string; readonly lines: readonly string[] } | undefined> {
  const instance = instancesOf(events, rollout).at(-1)
  if (instance === undefined) return undefined
  const end = await endOfLog(parts, { instance }, AbortSignal.timeout(patience), shown.bytes)
  const lines = stripVTControlCharacters(end)
    .trimEnd()
    .split("\n")
    .slice(-shown.lines)
    .map((line) => line.slice(0, shown.width))
  return lines.join("") === "" ? undefined : { instance, lines }
}

/** All instances that a rollout requested, oldest first. */
export const instancesOf = (
  events: readonly Recorded[],
  pool: RolloutNumber | undefined,
): readonly InstanceId[] =>
  events.flatMap(({ event }) =>
    event.type === "instance-requested" && event.pool === pool ? [event.instance] : [],
  )

/** Empty if no server returns the log in time, or if it may be another application's. */
export async function endOfLog(
  parts: ApiParts,
  log: Parameters<Agent["log"]>[0],
  signal: AbortSignal,
  max = maxBytes,
): Promise<string> {
  if (await isShared(parts, "job" in log ? log.job : log.instance)) return ""
  for (const agent of parts.agents.values()) {
    const read = (from: number) => agent.log(log, from, piece, signal).catch(() => undefined)
    const end = await logSize(read)
    if (end === undefined) continue
    const cursor = new LogCursor(Math.max(0, end - max))
    let text = ""
    while (cursor.position < end) {
      const chunk = await cursor.next(read)
      if (!chunk?.bytes) break
      text += chunk.text
    }
    return text
  }
  return ""
}

const isShared = async (parts: ApiParts, id: string): Promise<boolean> =>
  possibleOwners(parts, id).length > 1 && (await recordedOwners(parts, id)).length > 1
