import { STATUS_CODES } from "node:http"
import type { Http2Stream, IncomingHttpHeaders } from "node:http2"
import { badRequest } from "../http/bad-message.ts"
import { chunkedBody, type Framing, noBody } from "../http/framing.ts"
import { type Header, headerOfLine, headerValue, readHeaders, readLength } from "../http/headers.ts"
import { http2RequestHead, type RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import { isAllowedTrailer } from "../http/write-head.ts"
import { isGrpc } from "./grpc.ts"

// Converts between the header blocks of node:http2 and the router's messages. Invalid input throws a BadMessage.

/** `raw`: names and values in turn. Pseudo-headers are left out. */
export function headersOf(raw: readonly string[]): Header[] {
  const headers: Header[] = []
  for (let at = 0; at < raw.length; at += 2)
    if (raw[at]?.[0] !== ":") headers.push(headerOfLine(`${raw[at]}: ${raw[at + 1]}`))
  return headers
}

/** `before`: the previous request's headers on this connection, which usually repeat in the same order. */
export function requestOf(
  block: IncomingHttpHeaders,
  raw: readonly string[],
  hasBody: boolean,
  before: readonly Header[],
): RequestHead {
  const { host, cookie, ":authority": authority = host } = block
  if (host !== undefined && host !== authority) throw badRequest("Host and :authority differ")
  const headers: Header[] = []
  for (let at = 0; at < raw.length; at += 2) {
    const name = raw[at] ?? ""
    if (name[0] !== ":" && name !== "cookie" && name !== "host")
      headers.push(headerOf(name, raw[at + 1] ?? "", before[headers.length]))
  }
  if (authority !== undefined) headers.push(headerOf("host", authority, before[headers.length]))
  // Browsers send each cookie separately, and HTTP/1.1 allows only one Cookie header.
  if (cookie !== undefined) headers.push(headerOf("cookie", cookie, before[headers.length]))
  return http2RequestHead(block[":method"] ?? "", block[":path"] ?? "", headers, hasBody)
}

const headerOf = (name: string, value: string, likely: Header | undefined): Header =>
  likely?.name === name && likely.value === value ? likely : headerOfLine(`${name}: ${value}`)

export function responseOf(
  status: number,
  raw: readonly string[],
  method: string,
  hasEnded: boolean,
): ResponseHead {
  const headers = headersOf(raw)
  const declared = readLength(headerValue(headers, "content-length") ?? "")
  const neverHasBody = method === "HEAD" || status < 200 || status === 204 || status === 304
  let framing: Framing = chunkedBody
  if (neverHasBody || hasEnded) framing = noBody
  else if (declared !== undefined && !isGrpc(headers)) framing = { kind: "length", bytes: declared }
  const length = hasEnded && !neverHasBody ? 0 : declared
  const reason = STATUS_CODES[status] ?? ""
  return {
    status,
    reason,
    minor: 1,
    headers,
    framing,
    length,
    connection: [],
    keepAlive: true,
    upgrade: undefined,
    size: 0,
    isHttp2: true,
  }
}

/** The headers of a message that the router serialized for HTTP/1.1. */
export const headersIn = (message: string): readonly Header[] =>
  readHeaders(
    message.slice(0, message.indexOf("\r\n\r\n")),
    message.indexOf("\r\n") + 2,
    Number.POSITIVE_INFINITY,
  )

const http1Only = new Set(["connection", "host", "http2-settings", "transfer-encoding", "upgrade"])

export type HeaderBlock = Record<string, string | string[]>

/** Node rejects repeats of many standard headers, so repeats are joined, except for cookies and gRPC metadata. */
export function blockOf(headers: readonly Header[], isMetadata: boolean): HeaderBlock {
  const block: HeaderBlock = Object.create(null)
  for (const { lower, value } of headers) {
    if (http1Only.has(lower)) continue
    const known = block[lower]
    if (known === undefined) block[lower] = value
    else if (isMetadata || lower === "set-cookie" || lower === "cookie") block[lower] = [known, value].flat()
    else if (known !== value) block[lower] = `${known}, ${value}`
  }
  return block
}

const [major = 0, minor = 0] = process.versions.node.split(".").map(Number)
/** `respond` accepts a list since Node 24.7. */
const respondsWithList = major > 24 || minor >= 7

/** The same as `blockOf` for `respond`, but as names and values in turn where possible: Node copies a block slowly. */
export function responseFieldsOf(headers: readonly Header[], isMetadata: boolean): HeaderBlock | string[] {
  const fields: string[] = []
  for (const { lower, value } of headers) {
    if (!respondsWithList || fields.includes(lower)) return blockOf(headers, isMetadata)
    if (!http1Only.has(lower)) fields.push(lower, value)
  }
  return fields
}

/** Sends the trailers once the stream's content is written, if the stream waits for them. */
export function queueTrailers(stream: Http2Stream, trailers: readonly Header[]): void {
  stream.once("wantTrailers", () =>
    orReset(stream, () => stream.sendTrailers(blockOf(trailers.filter(isAllowedTrailer), true))),
  )
}

/** Node throws on headers that HTTP/2 cannot carry and on closed streams. Either must affect only that stream. */
export function orReset(stream: Http2Stream, act: () => void): void {
  try {
    act()
  } catch (error) {
    stream.destroy(error as Error)
  }
}
