import { readFileSync } from "node:fs"
import { createServer } from "node:http"

const { flaw, subject } = JSON.parse(readFileSync("papi.json", "utf8"))
const leaked = []

createServer((request, response) => {
  // Health checks and rehearsals have a user agent, so only the measurement of live traffic finds a flaw.
  const shown = request.headers["user-agent"] === undefined ? flaw : "none"
  console.log(request.method, request.url)
  if (shown === "errors" && Math.random() < 0.3) response.statusCode = 500
  if (shown === "log-errors") console.error("Error: the order could not be saved")
  if (shown === "leak") leaked.push(Buffer.alloc(1024 ** 2, 1))
  if (shown === "slow") setTimeout(() => response.end(subject), 400)
  else response.end(subject)
}).listen(process.env.PORT, "127.0.0.1")
