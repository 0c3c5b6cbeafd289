import { createServer } from "node:http"
import { patches } from "./change.js"
import { respond } from "./respond.js"

createServer((request, response) => {
  if (request.url === "/healthz") return response.end("ok")
  let body = ""
  request.on("data", (chunk) => {
    body += chunk
  })
  request.on("end", () => {
    const { method, url, headers } = request
    const r = respond({ method, url, headers, body }, patches)
    if (r.log) console.error(r.log)
    setTimeout(() => {
      response.writeHead(r.status, r.headers)
      response.end(r.data === undefined ? r.body : JSON.stringify(r.data))
    }, r.ms)
  })
}).listen(process.env.PORT, "127.0.0.1")
