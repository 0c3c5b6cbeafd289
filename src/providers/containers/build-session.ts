// BuildKit asks its client for secrets and files over gRPC, on a connection that the client opens.
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { createServer, type ServerHttp2Stream } from "node:http2"
import type { Readable } from "node:stream"
import { pipeline } from "node:stream/promises"
import { fields } from "./buildkit.ts"
import { upgrade } from "./wire.ts"

const healthCheck = "/grpc.health.v1.Health/Check"
const getSecret = "/moby.buildkit.secrets.v1.Secrets/GetSecret"
const pullContext = "/moby.upload.v1.Upload/Pull"
const headers = { ":status": 200, "content-type": "application/grpc" }
const prefixBytes = 5
const status = { ok: "0", notFound: "5", unimplemented: "12" }
const serving = Buffer.from([8, 1])

export type Offer = {
  readonly secrets: ReadonlyMap<string, string>
  /** Packs the context. An interpreter may ask for it again, and the body of a request can be read only once. */
  readonly context?: (() => Readable) | undefined
}

/** Calls `build` with the query parameters of a session that offers this, and nothing else, until the build ends. */
export async function withSession<T>(
  socket: string,
  offer: Offer,
  signal: AbortSignal,
  build: (query: Readonly<Record<string, string>>) => Promise<T>,
): Promise<T> {
  const id = randomUUID()
  const connection = await upgrade(socket, "/session", signal, undefined, {
    upgrade: "h2c",
    "x-docker-expose-session-uuid": id,
    "x-docker-expose-session-name": "immunity",
    "x-docker-expose-session-grpc-method": [healthCheck, getSecret, pullContext],
  })
  createServer()
    .on("stream", (stream: ServerHttp2Stream, { ":path": method }) => {
      // A broken connection fails the build, which reports it.
      stream.on("error", () => undefined)
      respond(stream, method, offer).catch((error: Error) => stream.destroy(error))
    })
    .emit("connection", connection)
  try {
    return await build({ session: id, ...(offer.context && { remote: `http://buildkit-session/${id}` }) })
  } finally {
    connection.destroy()
  }
}

async function respond(
  stream: ServerHttp2Stream,
  method: string | undefined,
  { secrets, context }: Offer,
): Promise<void> {
  if (method === healthCheck) return send(stream, [serving], (message) => message)
  if (method === pullContext && context) return send(stream, context(), bytesMessage)
  if (method !== getSecret) return fail(stream, status.unimplemented)
  const chunks: Buffer[] = []
  // Unlike a stream consumer, this leaves the stream open for the response.
  await once(
    stream.on("data", (chunk: Buffer) => chunks.push(chunk)),
    "end",
  )
  const value = secrets.get(String(fields(Buffer.concat(chunks).subarray(prefixBytes), 1)[0]))
  return value === undefined
    ? fail(stream, status.notFound)
    : send(stream, [Buffer.from(value)], bytesMessage)
}

const fail = (stream: ServerHttp2Stream, code: string): void =>
  stream.resume().respond({ ...headers, "grpc-status": code }, { endStream: true })

async function send(
  stream: ServerHttp2Stream,
  parts: Iterable<Buffer> | AsyncIterable<Buffer>,
  encode: (part: Buffer) => Buffer,
): Promise<void> {
  async function* messages(): AsyncGenerator<Buffer> {
    for await (const part of parts) {
      const [prefix, message] = [Buffer.alloc(prefixBytes), encode(part)]
      prefix.writeUInt32BE(message.length, 1)
      yield Buffer.concat([prefix, message])
    }
  }
  stream.resume().respond(headers, { waitForTrailers: true })
  stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": status.ok }))
  await pipeline(messages, stream)
}

/** A protocol buffer whose first field has these bytes. */
const bytesMessage = (data: Buffer): Buffer =>
  Buffer.concat([Buffer.from([10, ...varint(data.length)]), data])

const varint = (value: number): readonly number[] =>
  value < 128 ? [value] : [(value % 128) + 128, ...varint(value >>> 7)]
