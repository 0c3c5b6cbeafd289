import { type ClientRequest, type RequestOptions, request } from "node:http"
import { formatOf } from "../../core/responses/body-traits.ts"
import type { HeaderField, RequestSummary, ResponseSummary } from "../../router/http/summaries.ts"
import type { RequestToRepeat } from "./messages.ts"

export type Outcome = { readonly kind: "unreachable" | "timeout" | "broken" } | Responded

export type Responded = {
  readonly kind: "response"
  /** With the headers that were added to it. */
  readonly request: RequestSummary
  readonly response: ResponseSummary
  /** Undefined for a stream of events, and beyond the size limit. */
  readonly body: Buffer | undefined
  readonly isEventStream: boolean
  /** Until the head arrived. */
  readonly ms: number
}

type Limits = { readonly timeoutMs: number; readonly maxBytes: number }

/** Sends one marked request to an instance over a new connection. Never throws. */
export function send(
  address: string,
  { method, target, headers: own }: RequestToRepeat,
  { timeoutMs, maxBytes }: Limits,
): Promise<Outcome> {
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
      const request = { method, target, host: headers.host, headers: fieldsOf(headers) }
      const response = { status: head.statusCode ?? 0, headers: fieldsOf(head.headersDistinct) }
      const isEventStream = formatOf(head.headers["content-type"]) === "events"
      const parts: Buffer[] = []
      let size = 0
      const finish = (body: Buffer | undefined): void => {
        resolve({ kind: "response", request, response, body, isEventStream, ms })
        sent.destroy()
      }
      head.on("error", fail).on("close", fail)
      if (isEventStream) return finish(undefined)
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

const fieldsOf = (
  headers: Readonly<Record<string, string | readonly string[] | undefined>>,
): readonly HeaderField[] =>
  Object.entries(headers).flatMap(([lower, values = []]) =>
    [values].flat().map((value) => ({ lower, value })),
  )

/** Undefined when Node refuses to send such a request. */
function begin(address: string, options: RequestOptions): ClientRequest | undefined {
  try {
    return request(`http://${address}`, options)
  } catch {
    return undefined
  }
}
