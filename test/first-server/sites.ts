// The sites that a server calls. It can give up or lose its power at any point of a request.
import { request as plainRequest, type RequestListener } from "node:http"
import { request as secureRequest } from "node:https"
import { pipeline } from "node:stream"
import { text } from "node:stream/consumers"

export const forwardTo =
  (origin: string, moreHeaders = {}): RequestListener =>
  (request, response) => {
    const { method, url } = request
    const send = origin.startsWith("https:") ? secureRequest : plainRequest
    // Pebble has its directory at another path than Let's Encrypt.
    const options = {
      method,
      path: url === "/directory" ? "/dir" : url,
      headers: { ...request.headers, ...moreHeaders },
    }
    const forwarded = send(origin, { ...options, rejectUnauthorized: false, agent: false }, (reply) =>
      pipeline(reply, response.writeHead(reply.statusCode ?? 502, reply.headers), () => undefined),
    )
    request.pipe(forwarded).on("error", () => response.destroy())
    // `pipeline` throws if the reply arrives after the client has left.
    response.once("close", () => response.writableFinished || forwarded.destroy())
  }

/** Adds the text of each notification to `messages`. */
export const chat =
  (messages: string[]): RequestListener =>
  async (request, response) => {
    const body = await text(request).catch(() => undefined)
    if (body === undefined) return
    messages.push(JSON.parse(body).text)
    response.end("ok")
  }
