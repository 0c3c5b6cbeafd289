import { METHODS } from "node:http"
import { defaultLimits, type Limits } from "../proxy/limits.ts"
import { BadMessage, badRequest, TooManyHeaders } from "./bad-message.ts"
import { chunkedBody, type Framing, noBody } from "./framing.ts"
import { headText } from "./head-text.ts"
import { type Header, interned, isHeaderValue, listOf, readHeaders, readLength } from "./headers.ts"

export type RequestHead = {
  readonly method: string
  /** The path with its query, byte for byte as sent; `*` for OPTIONS. */
  readonly target: string
  readonly minor: 0 | 1
  readonly isHttp2?: true
  /** Undefined only for HTTP/1.0 requests without one. */
  readonly host: string | undefined
  readonly headers: readonly Header[]
  readonly framing: Framing
  /** The headers that Connection names, in lower case. */
  readonly connection: readonly string[]
  readonly keepAlive: boolean
  /** The protocol to which the client wants to upgrade. */
  readonly upgrade: string | undefined
}

export type ReadRequest = { readonly head: RequestHead; readonly end: number }

type HeadLimits = Pick<Limits, "mostHead" | "mostFields">

/** Registered methods in use; any other word may belong to the body of an earlier request. */
const methods: ReadonlyMap<string, string> = new Map(METHODS.map((name) => [name, interned(name)]))
const hostForm = /^(?:\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._~%!$&'()*+;=-]*)(?::\d{0,5})?$/
const targetForm = /^[\x21\x22\x24-\x7e]+$/

/**
 * Reads one request head from `from` on; undefined while it is incomplete. Throws a BadMessage on anything
 * ambiguous. `before`: the previous head on this connection.
 */
export function readRequestHead(
  buffer: Buffer,
  from: number,
  limit: HeadLimits = defaultLimits,
  before?: RequestHead | undefined,
): ReadRequest | undefined {
  // Old clients send an empty line after a body; RFC 9112 2.2 allows ignoring one.
  const start = buffer[from] === 0x0d && buffer[from + 1] === 0x0a ? from + 2 : from
  const text = headText(buffer, start)
  if (text === undefined) {
    refuseHopeless(buffer, start, limit.mostHead)
    return undefined
  }
  if (text.length - 2 > limit.mostHead) throw tooLarge(limit.mostHead)
  return { head: parse(text, limit.mostFields, before?.headers), end: start + text.length + 2 }
}

/** Throws on input that can never become a valid head, instead of waiting for more. */
function refuseHopeless(buffer: Buffer, start: number, maxHead: number): void {
  if (buffer.length - start > maxHead) throw tooLarge(maxHead)
  const first = buffer[start]
  if (first !== undefined && first !== 0x0d && (first < 0x41 || first > 0x5a))
    throw badRequest("this is not an HTTP/1.1 request")
  for (let at = buffer.indexOf(0x0a, start); at !== -1; at = buffer.indexOf(0x0a, at + 1))
    if (at === start || buffer[at - 1] !== 0x0d) throw badRequest("a line ends without CR")
  const lineEnd = buffer.indexOf("\r\n", start, "latin1")
  if (lineEnd > start) readRequestLine(buffer.toString("latin1", start, lineEnd))
}

const tooLarge = (maxHead: number): BadMessage =>
  new BadMessage(431, "head-too-large", `the request headers are larger than ${maxHead} bytes`)

function parse(text: string, maxHeaders: number, before: readonly Header[] | undefined): RequestHead {
  const lineEnd = text.indexOf("\r\n")
  const { method, target, authority, minor } = readRequestLine(text.slice(0, lineEnd))
  const headers = readAll(text, lineEnd + 2, maxHeaders, before)
  const found = gather(headers, minor)
  // RFC 9112 3.2.2: an absolute target takes precedence over Host.
  const host = authority ?? found.host
  if (found.host === undefined && minor === 1) throw badRequest("Host is missing")
  const closes = found.connection.includes("close")
  const upgrading = found.connection.includes("upgrade") && minor === 1 && found.framing.kind === "none"
  return {
    method,
    target,
    minor,
    host,
    headers,
    framing: found.framing,
    connection: found.connection,
    keepAlive: !closes && (minor === 1 || found.connection.includes("keep-alive")),
    upgrade: upgrading && method === "GET" ? found.upgrade : undefined,
  }
}

/** Applies the rules of HTTP/1.1 to an HTTP/2 request, because it may be forwarded in that version. */
export function http2RequestHead(
  method: string,
  path: string,
  headers: readonly Header[],
  hasBody: boolean,
): RequestHead {
  const { target } = readTarget(readMethod(method), path)
  const { host, framing, connection } = gather(headers, 1)
  if (host === undefined) throw badRequest(":authority is missing")
  const isStreamed = hasBody && !headers.some(({ lower }) => lower === "content-length")
  return {
    method,
    target,
    minor: 1,
    host,
    headers,
    framing: isStreamed ? chunkedBody : framing,
    connection,
    keepAlive: true,
    upgrade: undefined,
    isHttp2: true,
  }
}

type RequestLine = {
  readonly method: string
  readonly target: string
  readonly authority: string | undefined
  readonly minor: 0 | 1
}

function readRequestLine(line: string): RequestLine {
  const first = line.indexOf(" ")
  const second = line.indexOf(" ", first + 1)
  if (first === -1 || second === -1 || line.includes(" ", second + 1))
    throw badRequest("malformed request line; expected a method, a target and a version")
  const minor = readVersion(line.slice(second + 1))
  const method = readMethod(line.slice(0, first))
  const { target, authority } = readTarget(method, line.slice(first + 1, second))
  return { method, minor, target, authority }
}

function readAll(
  text: string,
  from: number,
  maxHeaders: number,
  before: readonly Header[] | undefined,
): readonly Header[] {
  try {
    return readHeaders(text, from, maxHeaders, before)
  } catch (error) {
    if (error instanceof TooManyHeaders) throw new BadMessage(431, "head-too-large", error.message)
    throw error
  }
}

function readVersion(version: string): 0 | 1 {
  if (version === "HTTP/1.1") return 1
  if (version === "HTTP/1.0") return 0
  if (/^HTTP\/\d\.\d$/.test(version))
    throw new BadMessage(505, "version", `${version} is not supported; use HTTP/1.1`)
  throw badRequest("the version is not HTTP/1.1")
}

function readMethod(sent: string): string {
  const method = methods.get(sent)
  if (method === "CONNECT" || method === "TRACE")
    throw new BadMessage(405, "method", `the ${method} method is not allowed`)
  if (method !== undefined) return method
  throw new BadMessage(501, "method", "unknown request method")
}

function readTarget(method: string, sent: string): { target: string; authority: string | undefined } {
  if (!targetForm.test(sent)) throw badRequest("the request target contains an invalid character")
  if (sent.startsWith("/")) return { target: sent, authority: undefined }
  if (sent === "*" && method === "OPTIONS") return { target: sent, authority: undefined }
  const match = /^https?:\/\/([^/?]+)(.*)$/i.exec(sent)
  const authority = match?.[1]
  if (authority === undefined || !hostForm.test(authority))
    throw badRequest("the target is neither a path nor a URL")
  const rest = match?.[2] ?? ""
  return { target: rest.startsWith("/") ? rest : `/${rest}`, authority }
}

type KnownHeaders = {
  host: string | undefined
  framing: Framing
  connection: readonly string[]
  upgrade: string | undefined
}

function gather(headers: readonly Header[], minor: 0 | 1): KnownHeaders {
  const found: KnownHeaders = { host: undefined, framing: noBody, connection: [], upgrade: undefined }
  let length: number | undefined
  let coding: string | undefined
  for (const { lower, value, isPlain } of headers) {
    if (isPlain) continue
    switch (lower) {
      case "host":
        if (found.host !== undefined) throw badRequest("duplicate Host header")
        if (!hostForm.test(value)) throw badRequest("invalid Host header")
        found.host = value
        break
      case "content-length":
        if (length !== undefined) throw badRequest("duplicate Content-Length header")
        length = readLength(value)
        if (length === undefined) throw badRequest("invalid Content-Length header")
        break
      case "transfer-encoding":
        if (coding !== undefined) throw badRequest("duplicate Transfer-Encoding header")
        coding = value
        break
      case "connection":
        found.connection =
          found.connection.length === 0 ? listOf(value) : [...found.connection, ...listOf(value)]
        break
      case "upgrade":
        found.upgrade = found.upgrade === undefined ? plainUpgrade(value) : undefined
        break
      case "expect":
        if (value.toLowerCase() !== "100-continue")
          throw new BadMessage(417, "expectation", "only Expect: 100-continue is supported")
        break
    }
  }
  if (coding !== undefined) {
    if (length !== undefined) throw badRequest("Content-Length and Transfer-Encoding contradict each other")
    if (minor === 0) throw badRequest("HTTP/1.0 does not support Transfer-Encoding")
    if (coding.toLowerCase() !== "chunked") throw badRequest("Transfer-Encoding is not chunked")
    found.framing = chunkedBody
  } else if (length !== undefined && length > 0) found.framing = { kind: "length", bytes: length }
  return found
}

/** Upgrades to HTTP/2 are excluded: its requests would bypass all checks here. */
const plainUpgrade = (value: string): string | undefined =>
  isHeaderValue(value) && /^[A-Za-z0-9._/-]+$/.test(value) && !/^h2c?$/i.test(value) ? value : undefined
