import type { RequestHead } from "../http/request-head.ts"

/** A request of Engine.IO, the transport of socket.io, which names its session in the query instead of a cookie. */
export type PollingRequest = {
  /** Undefined for a handshake. */
  readonly sid: string | undefined
}

export function pollingRequest({ target }: RequestHead): PollingRequest | undefined {
  if (!target.includes("EIO=") || !/[?&]EIO=\d/.test(target) || !/[?&]transport=/.test(target))
    return undefined
  return { sid: /[?&]sid=([\w-]{1,64})(?:&|$)/.exec(target)?.[1] }
}

/** The session ID at the start of a handshake's response. */
export const sidOfHandshake = (content: Buffer): string | undefined =>
  /"sid": ?"([\w-]{1,64})"/.exec(content.toString("latin1", 0, 256))?.[1]

const generationSize = 20_000

/** The instances of recently used Engine.IO sessions. This is only a cache: a missing session is searched for. */
export class PollingSessions {
  #recent = new Map<string, string>()
  #older = new Map<string, string>()

  instanceOf(sid: string): string | undefined {
    return this.#recent.get(sid) ?? this.#older.get(sid)
  }

  remember(sid: string, instance: string): void {
    if (this.#recent.get(sid) === instance) return
    if (this.#recent.size >= generationSize) {
      this.#older = this.#recent
      this.#recent = new Map()
    }
    // A copy, because a slice would keep the whole request head in memory.
    this.#recent.set(Buffer.from(sid).toString(), instance)
  }
}
