// A control plane that sends one command and keeps its connection open until it is killed.
// Usage: send-command.ts SOCKET BASE64
import { connect } from "node:net"

const [path = "", bytes = ""] = process.argv.slice(2)
const socket = connect({ path })
socket.write(Buffer.from(bytes, "base64"))
socket.pipe(process.stdout)
setInterval(() => {}, 1_000)
