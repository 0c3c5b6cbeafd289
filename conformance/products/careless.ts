import { once } from "node:events"
import {
  type ClientRequest,
  createServer as createHttpServer,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  request,
  type ServerResponse,
} from "node:http"
import { type AddressInfo, connect, createServer, type Server } from "node:net"
import type { Product, Setup, Site } from "../product.ts"
import type { Cleanup } from "../support/waiting.ts"

/** Deliberately wrong routers: an item that both of them pass could never fail. */
export const careless: readonly Product[] = [productOf("pipe", openPipe), productOf("gatherer", openGatherer)]

/** A proxy that applies backpressure only after it has buffered this many bytes of a response. */
export const buffering = (bytes: number): Product =>
  productOf("buffering proxy", (port) =>
    createServer({ highWaterMark: bytes }, (client) => {
      const backend = connect({ port, host: "127.0.0.1" }).on("error", () => undefined)
      client.on("close", () => backend.destroy())
      client.pipe(backend).pipe(client)
    }),
  )

/** Forwards bytes unchanged. */
function openPipe(port: number): Server {
  return createServer({ allowHalfOpen: true }, (client) => {
    const backend = connect({ port, host: "127.0.0.1", allowHalfOpen: true })
    for (const socket of [client, backend]) socket.on("error", () => undefined)
    // No backpressure: bytes are buffered without limit for slow readers.
    client.on("data", (chunk) => backend.write(chunk))
    backend.on("data", (chunk) => client.write(chunk))
    client.on("end", () => backend.end())
    backend.on("end", () => client.end())
  })
}

/** Buffers whole messages, sends everything up to three times, and accepts wrong or missing lengths. */
function openGatherer(port: number): Server {
  const options = { insecureHTTPParser: true, requestTimeout: 0, headersTimeout: 0 }
  const server = createHttpServer(options, (request, response) => gather(port, request, response))
  server.on("checkContinue", (request, response) => gather(port, request, response))
  server.on("checkExpectation", () => undefined)
  server.on("upgrade", (_, socket) => socket.destroy())
  return server
}

function gather(
  port: number,
  incoming: IncomingMessage,
  response: ServerResponse,
  attempt = 1,
  body = "",
): void {
  let content = body
  incoming.setEncoding("latin1").on("data", (chunk: string) => {
    content += chunk
  })
  const send = () => {
    let outgoing: ClientRequest
    const fields: OutgoingHttpHeaders = { ...incoming.headers, ...incoming.trailers }
    for (const name of ["transfer-encoding", "host", "trailer"]) delete fields[name]
    try {
      outgoing = request({
        port,
        host: "127.0.0.1",
        agent: false,
        method: incoming.method,
        path: incoming.url?.replaceAll("%2F", "/"),
        insecureHTTPParser: true,
        headers: { ...fields, "content-length": content.length },
      })
    } catch {
      response.destroy()
      return
    }
    outgoing.on("information", ({ statusCode }) => reply(response, statusCode, {}, ""))
    outgoing.on("response", (result) => {
      let text = ""
      const done = () => {
        const isDelimited = "content-length" in result.headers || "transfer-encoding" in result.headers
        const trailers = Object.values(result.trailers).join()
        reply(response, result.statusCode ?? 200, result.headers, isDelimited ? text + trailers : "")
      }
      result.setEncoding("latin1").on("data", (chunk: string) => {
        text += chunk
      })
      result.on("end", done)
      // Deliberately wrong: an incomplete response is forwarded as if it were whole.
      result.on("error", done)
    })
    outgoing.on("error", () => {
      if (attempt < 3) gather(port, incoming, response, attempt + 1, content)
      else response.destroy()
    })
    outgoing.end(content, "latin1")
  }
  if (incoming.complete) send()
  else incoming.on("end", send)
}

function reply(
  response: ServerResponse,
  status: number,
  { "transfer-encoding": _, trailer: __, ...fields }: IncomingMessage["headers"],
  text: string,
): void {
  if (response.writableEnded) return
  try {
    response.writeHead(status, { ...fields, "content-length": text.length })
    response.end(text, "latin1")
    if (status === 304) response.socket?.write("body")
  } catch {
    response.destroy()
  }
}

function productOf(name: string, open: (port: number) => Server): Product {
  return {
    name,
    lacks: {},
    missing: async () => undefined,
    async open(setup: Setup, cleanup: Cleanup): Promise<Site> {
      const address = setup.pools[0]?.instances[0]?.address ?? ""
      const server = open(Number(address.split(":")[1]))
      const clients = new Set<{ destroy: () => void }>()
      server.on("connection", (socket) => {
        clients.add(socket)
        socket.on("error", () => undefined)
      })
      server.listen(0, "127.0.0.1")
      await once(server, "listening")
      cleanup.add(() => {
        server.close()
        for (const client of clients) client.destroy()
      })
      const nothing = () => Promise.reject(new Error(`a ${name} takes no orders`))
      return {
        address: { host: "127.0.0.1", port: (server.address() as AddressInfo).port },
        pid: process.pid,
        apply: nothing,
        drain: nothing,
        restart: nothing,
        workers: nothing,
        metrics: nothing,
        output: () => "",
        controlBy: () => [],
      }
    },
  }
}
