/** The deployed gRPC service. Its messages are raw bytes, so it needs no generated code. */
import { readFileSync } from "node:fs"
import { Server, ServerCredentials, type ServerDuplexStream, type sendUnaryData, status } from "@grpc/grpc-js"

const { flaw, subject } = JSON.parse(readFileSync("papi.json", "utf8")) as { flaw: string; subject: string }
const same = (bytes: Buffer): Buffer => bytes
// Connections are replaced often, so that calls cross the server's GOAWAY.
const server = new Server({ "grpc.max_connection_age_ms": 2_000 })

function unary(path: string, handle: (request: Buffer, reply: sendUnaryData<Buffer>) => void): void {
  server.register(
    path,
    ({ request }: { request: Buffer }, reply: sendUnaryData<Buffer>) => handle(request, reply),
    same,
    same,
    "unary",
  )
}

unary("/grpc.health.v1.Health/Check", (request, reply) =>
  reply(null, Buffer.from([8, request.subarray(2).toString() === "shop.v1.Orders" ? 1 : 2])),
)
unary("/shop.v1.Orders/Get", (_, reply) => reply(null, Buffer.from(subject)))
unary("/shop.v1.Orders/Place", (request, reply) => {
  if (flaw === "errors") reply({ code: status.INTERNAL })
  else if (flaw !== "hangs") reply(null, request)
})
server.register(
  "/shop.v1.Orders/Chat",
  (call: ServerDuplexStream<Buffer, Buffer>) =>
    void call.on("data", (message) => call.write(message)).on("end", () => call.end()),
  same,
  same,
  "bidi",
)
server.bindAsync(`127.0.0.1:${process.env.PORT}`, ServerCredentials.createInsecure(), () => undefined)
process.on("SIGTERM", () => server.tryShutdown(() => process.exit(0)))
