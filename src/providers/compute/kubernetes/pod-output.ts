import { errorText } from "../../../lib/error-text.ts"
import type { Clock } from "../../../ports/clock.ts"
import type { ClusterApi } from "../../../ports/cluster-api.ts"
import { applicationContainer } from "../../../ports/pod-fields.ts"

/** `waiting`: the container is between two runs. `over`: it writes no more output. */
export type OutputState = "running" | "waiting" | "over"

const [shortestPause, longestPause] = [250, 10_000]
/** A stream that is reopened within this time has lost nothing that an analysis would miss. */
const toleratedGap = 5_000

/** Follows the logs of pods. A followed log often ends while its pod runs, and always when a container restarts. */
export class PodOutput {
  readonly #api: ClusterApi
  readonly #clock: Clock
  readonly #stateOf: (pod: string) => OutputState
  readonly #failing = new Map<string, { readonly since: number; readonly because: string }>()

  constructor(api: ClusterApi, clock: Clock, stateOf: (pod: string) => OutputState) {
    this.#api = api
    this.#clock = clock
    this.#stateOf = stateOf
  }

  /** Why the copy of a running pod's log is out of date. */
  problemOf(pod: string): string | undefined {
    const failing = this.#failing.get(pod)
    return failing && this.#clock.mono() - failing.since > toleratedGap ? failing.because : undefined
  }

  /** Writes each line once, and resolves when the pod's last output is written. */
  async output(pod: string, write: (chunk: Uint8Array) => void, signal: AbortSignal): Promise<void> {
    const position = { last: "" }
    try {
      for (let pause = shortestPause; !signal.aborted; pause = Math.min(longestPause, 2 * pause)) {
        const [state, openedAt] = [this.#stateOf(pod), this.#clock.mono()]
        try {
          await this.#copy(pod, position, write, signal)
        } catch (error) {
          if (state === "over") throw error
          const since = this.#failing.get(pod)?.since ?? this.#clock.mono()
          if (state === "running") this.#failing.set(pod, { since, because: errorText(error) })
        }
        if (state === "over") return
        if (this.#clock.mono() - openedAt > longestPause) pause = shortestPause
        // A change of state is followed at once, so that no short run of a container is missed.
        const end = this.#clock.mono() + (state === "waiting" ? 30 * longestPause : pause)
        while (this.#stateOf(pod) === state && this.#clock.mono() < end && !signal.aborted)
          await this.#clock.sleep(shortestPause, signal)
      }
    } finally {
      this.#failing.delete(pod)
    }
  }

  async #copy(
    pod: string,
    position: { last: string },
    write: (chunk: Uint8Array) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const known = position.last
    const query = {
      container: applicationContainer,
      follow: "true",
      timestamps: "true",
      ...(known && { sinceTime: known }),
    }
    const response = await this.#api.open({ method: "GET", path: `pods/${pod}/log`, query, signal })
    this.#failing.delete(pod)
    // Latin-1 keeps every byte. `sinceTime` has whole seconds, so some lines arrive again.
    const take = (lines: readonly string[]): void => {
      const fresh = lines.flatMap((line) => {
        const time = /^\d{4}-\S+/.exec(line)?.[0]
        if (time === undefined || time <= known) return []
        if (time > position.last) position.last = time
        return [line.slice(time.length + 1)]
      })
      if (fresh.length > 0) write(Buffer.from(fresh.join(""), "latin1"))
    }
    let rest = ""
    for await (const chunk of response.setEncoding("latin1") as AsyncIterable<string>) {
      const end = chunk.lastIndexOf("\n") + 1
      if (end > 0) take(`${rest}${chunk.slice(0, end)}`.split(/(?<=\n)/))
      rest = end > 0 ? chunk.slice(end) : rest + chunk
    }
    take([rest])
  }
}
