import { type ClientRequest, type RequestOptions, request } from "node:http"
import type { HttpResponse } from "../../core/responses/flatten.ts"
import type { RequestToRepeat } from "./responses-wire.ts"

/** The longest body that is compared, in bytes. */
const maxBytes = 256 * 1024

/**
 * Sends one request to an instance over a new connection, without fields that identify a user. Resolves to
 * undefined without a complete response in time; never throws.
 */
export function fetchResponse(
  address: string,
  { method, target, headers: own }: RequestToRepeat,
  timeoutMs: number,
): Promise<HttpResponse | undefined> {
  return new Promise((resolve) => {
    const until = AbortSignal.timeout(timeoutMs)
    const bare = { host: address, accept: "*/*", "user-agent": "immunity-answers" }
    const headers = { ...bare, ...own, "x-mirror": "1" }
    const queried = begin(address, { method, path: target, agent: false, headers, signal: until })
    if (!queried) {
      resolve(undefined)
      return
    }
    queried.on("error", () => resolve(undefined))
    queried.on("response", (response) => {
      const parts: Buffer[] = []
      let size = 0
      const responseOf = (body: string | undefined): HttpResponse => ({
        status: response.statusCode ?? 0,
        headers: Object.fromEntries(
          Object.entries(response.headers).map(([name, value]) => [name, String(value)]),
        ),
        body,
      })
      response.on("data", (part: Buffer) => {
        size += part.length
        if (size <= maxBytes) parts.push(part)
        else {
          resolve(responseOf(undefined))
          queried.destroy()
        }
      })
      response.on("error", () => resolve(undefined))
      response.on("end", () => resolve(responseOf(Buffer.concat(parts).toString("utf8"))))
      response.on("close", () => resolve(undefined))
    })
    queried.end()
  })
}

/** Undefined when Node refuses to send such a request. */
function begin(address: string, options: RequestOptions): ClientRequest | undefined {
  try {
    return request(`http://${address}`, options)
  } catch {
    return undefined
  }
}
