import { request } from "undici"

const requestTimeoutMs = 30_000
const maxBodyBytes = 1024 ** 2

export type Response = {
  readonly status: number
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>
  readonly body: string
}

/** Requests a path of an instance. Never throws: the status is 0 if there was no response. */
export async function get(
  address: string,
  path: string,
  headers: Readonly<Record<string, string>> = {},
  timeoutMs: number = requestTimeoutMs,
): Promise<Response> {
  try {
    const signal = AbortSignal.timeout(timeoutMs)
    const response = await request(`http://${address}${path}`, {
      headers: { "user-agent": "immunity-probe", ...headers },
      signal,
      reset: true,
    })
    let body = ""
    for await (const chunk of response.body) {
      body += String(chunk)
      if (body.length > maxBodyBytes) break
    }
    return { status: response.statusCode, headers: response.headers, body }
  } catch {
    return { status: 0, headers: {}, body: "" }
  }
}
