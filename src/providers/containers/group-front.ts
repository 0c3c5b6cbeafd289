// Runs in a group that has several routes, or an entry that speaks TLS, so that the group has one plain address.
// A container mounts only this file, so it imports nothing but Node's modules.
import http, { type IncomingMessage, type ServerResponse } from "node:http"
import https from "node:https"
import { isIP } from "node:net"
import { type Duplex, pipeline } from "node:stream"

type Route = {
  readonly service: string
  readonly port: number
  readonly hosts?: readonly string[] | undefined
  readonly prefix?: string | undefined
  readonly strip?: true | undefined
  readonly tls?: true | undefined
  readonly serverNames?: readonly string[] | undefined
}

/** Shorter than the five seconds after which most servers close an idle connection. */
const pooling = { keepAlive: true, timeout: 1_000, noDelay: true }
const plain = new http.Agent(pooling)
/** The peer is a container of the same group, whose certificate no authority has signed. */
const secure = new https.Agent({ ...pooling, rejectUnauthorized: false })
const hopByHop = /^(connection|keep-alive)$/i
/** `..` in a path, in each spelling that some server resolves. */
const parentSegment = /^[^?]*?(?:[/\\]|%2f|%5c)(?:\.|%2e){2}(?:[/\\;?#]|%2f|%5c|$)/i

/** `added`: names and values of headers for every response, in turn. */
export function runFront(routes: readonly Route[], port: number, added: readonly string[] = []): http.Server {
  const server = http.createServer({
    keepAliveTimeout: 0,
    requestTimeout: 0,
    maxHeaderSize: 128 * 1024,
    noDelay: true,
  })
  server.on("request", (request, response) => forward(routes, request, response, added))
  server.on("upgrade", (request, socket, head) => tunnel(routes, request, socket, head))
  return server.listen(port)
}

/** Like Traefik, a prefix need not end at a slash. A path that could climb out of a prefix has none. */
export const routeFor = (routes: readonly Route[], host: string, target: string): Route | undefined =>
  routes.find(
    ({ hosts, prefix }) =>
      (!hosts || hosts.some((pattern) => isMatch(pattern.toLowerCase(), host))) &&
      (prefix === undefined || (target.startsWith(prefix) && !parentSegment.test(target))),
  )

function isMatch(pattern: string, host: string): boolean {
  const [start = "", end] = pattern.split("*")
  return end === undefined ? host === start : host.startsWith(start) && host.slice(start.length).endsWith(end)
}

type Sent = {
  readonly outgoing: http.ClientRequest
  /** The headers of a response, as the visitor gets them. */
  readonly headersOf: (reply: IncomingMessage) => readonly string[]
}

/** The address with another origin, if its host is `host`. */
function moved(address: string, host: string, origin: string): string {
  const [, own, rest] = /^https?:\/\/([^/?#]*)(.*)$/i.exec(address) ?? []
  return own?.toLowerCase() === host.toLowerCase() ? origin + rest : address
}

const mapped = (raw: readonly string[], names: RegExp, change: (value: string) => string): string[] =>
  raw.map((text, i) => (i % 2 === 1 && names.test(raw[i - 1] ?? "") ? change(text) : text))

function send(routes: readonly Route[], request: IncomingMessage, isUpgrade: boolean): Sent | undefined {
  const { url = "/", method } = request
  const asked = request.headers.host ?? ""
  const host = asked.replace(/:\d+$/, "").toLowerCase()
  const route = routeFor(routes, host, url)
  if (!route) return undefined
  const { service, port, prefix = "", strip, tls, serverNames = [] } = route
  const rest = strip ? url.slice(prefix.length) : url
  // A proxy has no site for the address by which checks call an instance, and perhaps none for a sandbox.
  const name = serverNames.some((one) => isMatch(one, host))
    ? host
    : (serverNames[0]?.replace("*", "www") ?? host)
  const isRenamed = name !== host
  const replaced = {
    ...(isRenamed && { host: name, "x-forwarded-host": name }),
    ...(strip && { "x-forwarded-prefix": prefix }),
  }
  // An application rejects a form whose origin is not its host. Another site's origin stays, and is still rejected.
  const inward = (address: string): string => (isRenamed ? moved(address, asked, `https://${name}`) : address)
  // A redirect under the other name would take a sandbox's visitor to production.
  const scheme = request.headers["x-forwarded-proto"] === "https" ? "https" : "http"
  const outward = (address: string): string =>
    isRenamed ? moved(address, name, `${scheme}://${asked}`) : address
  const headers = [
    ...without(
      mapped(request.rawHeaders, /^(origin|referer)$/i, inward),
      (one) => Object.hasOwn(replaced, one.toLowerCase()) || (!isUpgrade && hopByHop.test(one)),
    ),
    ...Object.entries(replaced).flat(),
  ]
  const options = {
    host: service,
    port,
    method,
    headers,
    path: /^[/*]/.test(rest) ? rest : `/${rest}`,
    maxHeaderSize: 128 * 1024,
  }
  const outgoing = tls
    ? https.request({ ...options, agent: secure, servername: isIP(name) ? "" : name })
    : http.request({ ...options, agent: plain })
  outgoing.on("error", (error) => {
    if (!request.socket.destroyed)
      console.error(`error: ${service}:${port} did not respond: ${error.message}`)
  })
  return { outgoing, headersOf: ({ rawHeaders }) => mapped(rawHeaders, /^location$/i, outward) }
}

const without = (raw: readonly string[], isDropped: (name: string) => boolean): string[] =>
  raw.filter((_, i) => !isDropped(raw[i - (i % 2)] ?? ""))

function forward(
  routes: readonly Route[],
  request: IncomingMessage,
  response: ServerResponse,
  added: readonly string[],
): void {
  const sent = send(routes, request, false)
  if (!sent) return void response.writeHead(404).end()
  const { outgoing, headersOf } = sent
  outgoing.on("response", (reply) => {
    response.writeHead(reply.statusCode ?? 502, [
      ...without(headersOf(reply), (name) => hopByHop.test(name)),
      ...added,
    ])
    // A stream of events may have no data for a long time.
    if (reply.headers["content-length"] === undefined) response.flushHeaders()
    pipeline(reply, response, () => undefined)
  })
  outgoing.on("error", () => {
    if (!response.headersSent) response.writeHead(502, { connection: "close" }).end()
  })
  response.on("close", () => response.writableFinished || outgoing.destroy())
  request.pipe(outgoing)
}

function tunnel(routes: readonly Route[], request: IncomingMessage, client: Duplex, head: Buffer): void {
  client.on("error", () => undefined)
  const outgoing = send(routes, request, true)?.outgoing
  if (!outgoing) return void client.destroy()
  const headOf = ({ statusCode, statusMessage }: IncomingMessage, headers: readonly string[]): Buffer =>
    Buffer.from(
      `HTTP/1.1 ${statusCode} ${statusMessage}\r\n${headers.map((text, i) => (i % 2 ? `${text}\r\n` : `${text}: `)).join("")}\r\n`,
      "latin1",
    )
  outgoing.on("upgrade", (reply, socket, first) => {
    client.write(Buffer.concat([headOf(reply, reply.rawHeaders), first]))
    socket.write(head)
    pipeline(client, socket, client, () => undefined)
  })
  outgoing.on("response", (reply) => {
    const headers = without(
      reply.rawHeaders,
      (name) => hopByHop.test(name) || /^transfer-encoding$/i.test(name),
    )
    client.write(headOf(reply, [...headers, "Connection", "close"]))
    pipeline(reply, client, () => undefined)
  })
  outgoing.on("error", () => client.destroy()).end()
}
