/** Preloaded into a released program: appends each exchange on its agent and router sockets to a file. */
import { subscribe } from "node:diagnostics_channel"
import { appendFileSync } from "node:fs"
import type { IncomingMessage, Server, ServerResponse } from "node:http"
import { basename } from "node:path"
import type { Exchange } from "./recordings.ts"

type Started = {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly server: Server
}

const file = process.env.IMMUNITY_RECORD_TO ?? ""

subscribe("http.server.request.start", (message) => {
  const { request, response, server } = message as Started
  const socket = basename(String(server.address()))
  if (socket !== "agent.sock" && socket !== "control.sock" && socket !== "stats.sock") return
  const chunks: Buffer[] = []
  const push = request.push.bind(request)
  request.push = (chunk: Buffer | null) => {
    if (chunk) chunks.push(Buffer.from(chunk))
    return push(chunk)
  }
  const end = response.end.bind(response)
  response.end = (body?: unknown) => {
    const isArchive = /^\/v1\/(source|artifact)\?/.test(request.url ?? "")
    const exchange: Exchange = {
      socket,
      endpoint: `${request.method} ${request.url}`,
      request: isArchive ? "" : Buffer.concat(chunks).toString("utf8"),
      status: response.statusCode,
      response: typeof body === "string" ? body : "",
    }
    appendFileSync(file, `${JSON.stringify(exchange)}\n`)
    return end(body)
  }
})
