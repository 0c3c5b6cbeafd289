import type { AppName } from "../../core/model/ids.ts"
import type { Duration } from "../../core/model/time.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Agent } from "../../ports/agent.ts"
import type { Dependencies } from "../dependencies.ts"
import { withTimeout } from "../with-timeout.ts"

export type WatchPace = {
  /** The long-poll timeout. */
  readonly within: () => Duration
  /** Waits until the next poll, given the last one's duration and whether it reported a change. */
  readonly pause: (took: Duration, anything: boolean) => Promise<void>
}

/** Follows the changes that all servers report, including servers that join or leave meanwhile. */
export async function watchAgents(
  parts: Pick<Dependencies, "agents" | "clock" | "log" | "pace">,
  pace: WatchPace,
  onChange: (changed: readonly AppName[] | "all") => void,
  signal: AbortSignal,
): Promise<void> {
  const watched = new Map<string, { readonly agent: Agent; readonly stop: AbortController }>()
  for (let first = true; !signal.aborted; first = false) {
    for (const [server, { agent, stop }] of watched) {
      if (parts.agents.get(server) === agent) continue
      stop.abort()
      watched.delete(server)
      onChange("all")
    }
    for (const [server, agent] of parts.agents) {
      if (watched.has(server)) continue
      const stop = new AbortController()
      watched.set(server, { agent, stop })
      void watchAgent(parts, agent, pace, onChange, AbortSignal.any([signal, stop.signal]))
      if (!first) onChange("all")
    }
    await parts.clock.sleep(parts.pace.idle, signal)
  }
}

/**
 * Reports the applications that change on a server. Reports `all` when its reachability changes, because
 * changes may have been missed.
 */
async function watchAgent(
  parts: Pick<Dependencies, "clock" | "log" | "pace">,
  agent: Agent,
  { within: longest, pause }: WatchPace,
  onChange: (changed: readonly AppName[] | "all") => void,
  signal: AbortSignal,
): Promise<void> {
  let mark: string | undefined
  let isResponding = true
  while (!signal.aborted) {
    const polledAt = parts.clock.mono()
    let anything = false
    try {
      const limit = longest()
      const changes = await withTimeout(parts.clock, parts.pace.call + limit, signal, (until) =>
        agent.news(mark, until, limit),
      )
      anything = changes.changed.length > 0
      if (!isResponding) onChange("all")
      else if (changes.changed.length > 0) onChange(changes.changed)
      mark = changes.mark
      isResponding = true
    } catch (error) {
      if (signal.aborted) return
      if (isResponding) {
        parts.log.warn({ server: agent.server }, errorText(error))
        onChange("all")
      }
      isResponding = false
    }
    await pause(parts.clock.mono() - polledAt, anything)
  }
}
