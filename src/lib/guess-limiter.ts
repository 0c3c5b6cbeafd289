import { hash } from "node:crypto"
import { isIPv6 } from "node:net"

/** How long wrong guesses count, in milliseconds. */
export const guessWindowMs = 60_000
/** With more clients than this guessing wrongly at once, each has a single guess. */
const maxUsualClients = 20
const maxClients = 10_000

type Guesses = { readonly until: number; readonly digests: Set<string> }

/**
 * Limits the wrong passwords of each client. A client without a recent wrong guess is never refused, so nobody can
 * lock out others. Times are milliseconds on any one clock.
 */
export class GuessLimiter {
  readonly #maxGuesses: number
  /** In the order in which their windows end. */
  readonly #clients = new Map<string, Guesses>()

  /** `maxGuesses`: per client and window; 0 turns the limit off. */
  constructor(maxGuesses: number) {
    this.#maxGuesses = maxGuesses
  }

  /** If false, the client's guess must not be checked: even a right one would reveal the password. */
  allows(client: string, now: number): boolean {
    if (this.#clients.size === 0) return true
    this.#expire(now)
    const wrong = this.#clients.get(digestOf(client))?.digests.size ?? 0
    return wrong < (this.#clients.size > maxUsualClients ? 1 : this.#maxGuesses)
  }

  /** Counts a guess that `allows` admitted. Repeating one is free, because browsers resend an outdated password. */
  count(client: string, guess: string, now: number): void {
    if (this.#maxGuesses === 0) return
    this.#expire(now)
    const key = digestOf(client)
    const guesses = this.#clients.get(key) ?? { until: now + guessWindowMs, digests: new Set<string>() }
    guesses.digests.add(digestOf(guess))
    this.#clients.set(key, guesses)
  }

  /** Takes back a guess that was counted before its check, and was right. */
  refund(client: string, guess: string): void {
    const key = digestOf(client)
    const digests = this.#clients.get(key)?.digests
    digests?.delete(digestOf(guess))
    if (digests?.size === 0) this.#clients.delete(key)
  }

  #expire(now: number): void {
    for (const [key, { until }] of this.#clients) {
      if (until > now && this.#clients.size < maxClients) return
      this.#clients.delete(key)
    }
  }
}

/** Has a fixed size, and keeps neither a password nor the request that it was cut from in memory. */
const digestOf = (text: string): string => hash("sha256", text, "base64url")

/** The addresses that count as one client: an IPv4 address, or the /64 that an IPv6 customer gets. */
export function networkOf(address: string): string {
  if (!isIPv6(address)) return address
  const mapped = /^::ffff:([\d.]+)$/i.exec(address)?.[1]
  if (mapped !== undefined) return mapped
  const [head = [], tail = []] = address.split("::").map((part) => part.split(":").filter(Boolean))
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill("0"), ...tail]
  return groups
    .slice(0, 4)
    .map((group) => Number.parseInt(group, 16).toString(16))
    .join(":")
}
