import { isDenied } from "../../core/responses/copied.ts"
import type { MirrorTable } from "../../protocol/route-table.ts"
import type { MirroredRequest } from "../../protocol/router.ts"
import type { RequestHead } from "../http/request-head.ts"

/**
 * Headers that a mirrored request may carry: none of them identifies a user. `Host` and the router's own
 * headers are added.
 */
const harmless: ReadonlySet<string> = new Set([
  "accept",
  "accept-charset",
  "accept-encoding",
  "accept-language",
  "cache-control",
  "if-modified-since",
  "if-none-match",
  "range",
  "traceparent",
  "user-agent",
  "via",
  "x-forwarded-for",
  "x-request-id",
])

const allowedHeaders = new WeakMap<MirrorTable, ReadonlySet<string>>()

function headersOf(mirror: MirrorTable): ReadonlySet<string> {
  let names = allowedHeaders.get(mirror)
  if (!names) {
    names = new Set([...harmless, ...(mirror.headers ?? []).map((name) => name.toLowerCase())])
    allowedHeaders.set(mirror, names)
  }
  return names
}

export const mayCopy = ({ deny = [] }: MirrorTable, target: string): boolean => !isDenied(deny, target)

/** The request with only those headers that a mirrored request may carry. */
export function withoutUserHeaders(mirror: MirrorTable, head: RequestHead): RequestHead {
  const fields = headersOf(mirror)
  return { ...head, headers: head.headers.filter(({ lower }) => fields.has(lower)), upgrade: undefined }
}

/** Per-request and cache headers, which either do not affect the content or prevent a full response. */
const ofThisTime: ReadonlySet<string> = new Set([
  "accept-encoding",
  "cache-control",
  "if-modified-since",
  "if-none-match",
  "range",
  "traceparent",
  "via",
  "x-forwarded-for",
  "x-request-id",
])

/** The sample's limits: one request in so many ms, with a maximum number and age. */
const every = 100
const limit = 20
const kept = 10_000
const longest = 500

/** A small sample of recent mirrored requests, limited in number, rate and age. */
export class RecentMirroredRequests {
  #samples: readonly MirroredRequest[] = []

  /** Considers a mirrored request for the sample. */
  see(head: RequestHead, host: string): void {
    const now = Date.now()
    const last = this.#samples.at(-1)
    if (last !== undefined && now >= last.at && now - last.at < every) return
    if (head.target.length > longest || !head.target.startsWith("/")) return
    const headers: Record<string, string> = { host }
    for (const { lower, value } of head.headers)
      if (!ofThisTime.has(lower) && value.length <= longest) headers[lower] = value
    this.#samples = [
      ...this.#samples.slice(1 - limit),
      { at: now, method: head.method, target: head.target, headers },
    ]
  }

  read(): readonly MirroredRequest[] {
    const now = Date.now()
    this.#samples = this.#samples.filter(({ at }) => at <= now && now - at < kept)
    return this.#samples
  }
}
