// BuildKit asks its client for secrets over gRPC, on a connection that the client opens.
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { createServer, type ServerHttp2Stream } from "node:http2"
import { fields } from "./buildkit.ts"
import { upgrade } from "./wire.ts"

const healthCheck = "/grpc.health.v1.Health/Check"
const getSecret = "/moby.buildkit.secrets.v1.Secrets/GetSecret"
const status = { ok: "0", notFound: "5", unimplemented: "12" }
const serving = Buffer.from([8, 1])

/** Calls `build` with the ID of a session that offers these secrets, and nothing else, until the build ends. */
export async function withSession<T>(
  socket: string,
  secrets: ReadonlyMap<string, string>,
  signal: AbortSignal,
  build: (session: string) => Promise<T>,
): Promise<T> {
  const id = randomUUID()
  const connection = await upgrade(socket, "/session", signal, undefined, {
    upgrade: "h2c",
    "x-docker-expose-session-uuid": id,
    "x-docker-expose-session-name": "immunity",
    "x-docker-expose-session-grpc-method": [healthCheck, getSecret],
  })
  createServer()
    .on("stream", (stream: ServerHttp2Stream, { ":path": method }) => {
      // A broken connection fails the build, which reports it.
      stream.on("error", () => undefined)
      respond(stream, method, secrets).catch(() => stream.destroy())
    })
    .emit("connection", connection)
  try {
    return await build(id)
  } finally {
    connection.destroy()
  }
}

async function respond(
  stream: ServerHttp2Stream,
  method: string | undefined,
  secrets: ReadonlyMap<string, string>,
): Promise<void> {
  if (method === healthCheck) return send(stream, status.ok, serving)
  if (method !== getSecret) return send(stream, status.unimplemented)
  const chunks: Buffer[] = []
  // Unlike a stream consumer, this leaves the stream open for the response.
  await once(
    stream.on("data", (chunk: Buffer) => chunks.push(chunk)),
    "end",
  )
  const value = secrets.get(String(fields(Buffer.concat(chunks).subarray(5), 1)[0]))
  if (value === undefined) return send(stream, status.notFound)
  const data = Buffer.from(value)
  send(stream, status.ok, Buffer.concat([Buffer.from([10, ...varint(data.length)]), data]))
}

function send(stream: ServerHttp2Stream, code: string, message?: Buffer): void {
  const [headers, trailers] = [
    { ":status": 200, "content-type": "application/grpc" },
    { "grpc-status": code },
  ]
  if (!message) return void stream.resume().respond({ ...headers, ...trailers }, { endStream: true })
  const prefix = Buffer.alloc(5)
  prefix.writeUInt32BE(message.length, 1)
  stream.resume().respond(headers, { waitForTrailers: true })
  stream.once("wantTrailers", () => stream.sendTrailers(trailers)).end(Buffer.concat([prefix, message]))
}

const varint = (value: number): readonly number[] =>
  value < 128 ? [value] : [(value % 128) + 128, ...varint(value >>> 7)]
