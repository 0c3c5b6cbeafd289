// A service with one connection to PostgreSQL. Its flaw says how it behaves while it has none.
import { readFileSync } from "node:fs"
import { createServer } from "node:http"
import { connect } from "node:net"

const { flaw } = JSON.parse(readFileSync("papi.json", "utf8"))
let isConnected = false

function startupMessage() {
  const message = Buffer.from("\0\0\0\0\0\x03\0\0user\0immunity\0database\0postgres\0\0", "latin1")
  message.writeInt32BE(message.length)
  return message
}

function connectToDatabase() {
  const socket = connect(Number(process.env.PGPORT), "127.0.0.1", () => socket.write(startupMessage()))
  socket.once("data", (response) => {
    isConnected = response.toString("latin1").startsWith("R")
  })
  socket.on("error", () => undefined)
  socket.on("close", () => {
    isConnected = false
    if (flaw === "exits") process.exit(1)
    if (flaw !== "never-reconnects") setTimeout(connectToDatabase, 1_000)
  })
}

connectToDatabase()
process.on("SIGTERM", () => process.exit())
createServer((request, response) => {
  const isAlive = request.url === "/healthz" && flaw === "fails-requests"
  response.statusCode = isConnected || isAlive ? 200 : 500
  response.end("page")
}).listen(process.env.PORT, "127.0.0.1")
