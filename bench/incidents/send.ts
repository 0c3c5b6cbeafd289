import { type Agent, request } from "node:http"
import { brotliDecompressSync, gunzipSync } from "node:zlib"
import type { Request, Response } from "./browser.ts"

export const noResponse: Response = { status: 0, headers: {}, body: "" }

/** Sends one request on loopback. Returns `noResponse` if the connection fails or 30 seconds pass. */
export function send(agent: Agent, port: number, { method, url, headers, body }: Request): Promise<Response> {
  return new Promise((resolve) => {
    const sent = request({ host: "127.0.0.1", port, path: url, method, headers, agent, timeout: 30_000 })
    const fail = (): void => resolve(noResponse)
    sent.on("timeout", () => sent.destroy()).on("error", fail)
    sent.on("response", (response) => {
      const chunks: Buffer[] = []
      response.on("error", fail).on("data", (chunk: Buffer) => chunks.push(chunk))
      response.on("end", () =>
        resolve({
          status: response.statusCode ?? 0,
          headers: response.headers,
          body: decode(Buffer.concat(chunks), response.headers["content-encoding"]),
        }),
      )
    })
    sent.end(body)
  })
}

const decode = (bytes: Buffer, encoding: string | undefined): string =>
  String(encoding === "br" ? brotliDecompressSync(bytes) : encoding === "gzip" ? gunzipSync(bytes) : bytes)
