/** The web server of a static site. It is bundled into the artifact, beside its manifest. */
import { readFileSync } from "node:fs"
import { createServer, type IncomingMessage, type ServerResponse, STATUS_CODES } from "node:http"
import { join } from "node:path"
import Negotiator from "negotiator"
import send from "send"
import { staticSite } from "../../ports/builder.ts"
import { basePathOf } from "./base-path.ts"
import { type FolderLinks, linksName, type Manifest, manifestName, type SiteFile } from "./manifest.ts"
import { fallbackOf, route } from "./route.ts"

const read = (name: string): unknown => JSON.parse(readFileSync(join(staticSite.folder, name), "utf8"))
const files = read(manifestName) as Manifest
const links = read(linksName) as FolderLinks
const fallback = fallbackOf(files, process.argv[2], links)
const index = files["/index.html"] ?? fallback
const base = index ? basePathOf(files, readFileSync(index.path, "utf8")) : ""

// The router closes idle connections; closing them here too would race with its next request.
const server = createServer({ keepAliveTimeout: 0 }, respond)
server.listen(Number(process.env.PORT), process.env.HOST ?? "127.0.0.1")
process.once("SIGTERM", () => server.close())

function respond(request: IncomingMessage, response: ServerResponse): void {
  if (request.method !== "GET" && request.method !== "HEAD") {
    response.writeHead(405, { allow: "GET, HEAD" }).end()
    return
  }
  const result = route(files, fallback, request.url ?? "/", request.headers.accept ?? "", links, base)
  response.statusCode = result.status
  response.setHeader("cache-control", "no-cache").setHeader("x-content-type-options", "nosniff")
  if ("location" in result) response.setHeader("location", result.location)
  if ("file" in result && result.file) sendFile(request, response, result.file)
  else response.setHeader("content-type", "text/plain").end(`${STATUS_CODES[result.status]}\n`)
}

function sendFile(request: IncomingMessage, response: ServerResponse, file: SiteFile): void {
  const accepted = request.headers.range ? [] : new Negotiator(request).encodings([...file.encodings])
  const encoding = file.encodings.find((name) => accepted.includes(name))
  const variant = encoding ? `${file.hash}.${encoding}` : file.hash
  const isFound = response.statusCode === 200
  response.setHeader("content-type", file.type)
  if (isFound) response.setHeader("etag", `"${variant}"`)
  if (file.immutable) response.setHeader("cache-control", "public, max-age=31536000, immutable")
  if (file.encodings.length > 0) response.setHeader("vary", "Accept-Encoding")
  if (encoding) response.setHeader("content-encoding", encoding)
  const path = encodeURIComponent(encoding ? join(staticSite.folder, variant) : file.path)
  // File times differ between instances and say nothing about a release, so only the hash validates.
  send(request, path, {
    root: ".",
    dotfiles: "allow",
    etag: false,
    lastModified: false,
    acceptRanges: isFound,
  }).pipe(response)
}
