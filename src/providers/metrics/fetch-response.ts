import { type ClientRequest, type IncomingMessage, type RequestOptions, request } from "node:http"
import type { HttpResponse } from "../../core/responses/flatten.ts"
import type { RequestToRepeat } from "./responses-wire.ts"

/** `body` is undefined for a stream of events, and beyond the size limit. `ms`: until the head arrived. */
export type Fetched =
  | { readonly kind: "unreachable" | "timeout" | "broken" }
  | {
      readonly kind: "response"
      readonly head: IncomingMessage
      readonly body: Buffer | undefined
      readonly ms: number
    }

/** The longest body that is compared with a mirrored one, in bytes. */
const maxCompared = 256 * 1024

/** Resolves to undefined without a complete response in time; never throws. */
export async function fetchResponse(
  address: string,
  sent: RequestToRepeat,
  timeoutMs: number,
): Promise<HttpResponse | undefined> {
  const fetched = await fetchFrom(address, sent, timeoutMs, maxCompared)
  if (fetched.kind !== "response") return undefined
  const { statusCode: status = 0, headers } = fetched.head
  return {
    status,
    headers: Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, String(value)])),
    body: fetched.body?.toString("utf8"),
  }
}

/** Sends one marked request to an instance over a new connection. Never throws. */
export function fetchFrom(
  address: string,
  { method, target, headers: own }: RequestToRepeat,
  timeoutMs: number,
  maxBytes: number,
): Promise<Fetched> {
  return new Promise((resolve) => {
    const startedAt = performance.now()
    const signal = AbortSignal.timeout(timeoutMs)
    const headers = {
      host: address,
      accept: "*/*",
      "user-agent": "immunity-answers",
      ...own,
      "x-mirror": "1",
    }
    const sent = begin(address, { method, path: target, agent: false, headers, signal })
    if (!sent) return resolve({ kind: "unreachable" })
    let isConnected = false
    const fail = (): void =>
      resolve({ kind: !isConnected ? "unreachable" : signal.aborted ? "timeout" : "broken" })
    sent.on("socket", (socket) =>
      socket.once("connect", () => {
        isConnected = true
      }),
    )
    sent.on("error", fail).on("response", (head) => {
      const ms = performance.now() - startedAt
      const parts: Buffer[] = []
      let size = 0
      const finish = (body: Buffer | undefined): void => {
        resolve({ kind: "response", head, body, ms })
        sent.destroy()
      }
      head.on("error", fail).on("close", fail)
      if (isEventStream(head)) return finish(undefined)
      head.on("end", () => finish(Buffer.concat(parts)))
      head.on("data", (part: Buffer) => {
        size += part.length
        if (size <= maxBytes) parts.push(part)
        else finish(undefined)
      })
    })
    sent.end()
  })
}

export const isEventStream = ({ headers }: IncomingMessage): boolean =>
  headers["content-type"]?.startsWith("text/event-stream") === true

/** Undefined when Node refuses to send such a request. */
function begin(address: string, options: RequestOptions): ClientRequest | undefined {
  try {
    return request(`http://${address}`, options)
  } catch {
    return undefined
  }
}
