import { createServer } from "node:http"
import { brotliCompressSync, constants, gzipSync } from "node:zlib"
import * as change from "./change.js"
import { respond } from "./respond.js"

const encoders = {
  br: (body) => brotliCompressSync(body, { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } }),
  gzip: (body) => gzipSync(body, { level: 1 }),
}

createServer((request, response) => {
  if (request.url === "/healthz") return response.end("ok")
  let body = ""
  request.on("data", (chunk) => {
    body += chunk
  })
  request.on("end", () => {
    const { method, url, headers } = request
    const r = respond({ method, url, headers, body }, change)
    const encoding = r.encodings.find((name) => headers["accept-encoding"]?.includes(name))
    if (encoding) r.headers["content-encoding"] = encoding
    if (r.log) console.error(r.log)
    setTimeout(() => {
      response.writeHead(r.status, r.headers)
      response.end(encoding ? encoders[encoding](r.body) : r.body)
    }, r.headers["x-ms"])
  })
}).listen(process.env.PORT, "127.0.0.1")
