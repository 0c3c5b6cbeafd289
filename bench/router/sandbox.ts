/** A sandbox that accepts every connection and request, and never responds. */
import { createServer } from "node:net"

createServer((socket) => {
  socket.on("error", () => undefined)
  socket.resume()
}).listen(Number(process.argv[2]), "127.0.0.1", 1_024)
