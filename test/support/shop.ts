import { chownSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { git } from "./cluster.ts"

const server = (status: number): string => `import { createServer } from "node:http"
const answer = (request, response) => {
  response.writeHead(request.url === "/healthz" ? 200 : ${status}, { "x-instance": process.env.IMMUNITY_INSTANCE ?? "" })
  response.end("${status}")
}
const server = createServer(answer).listen(Number(process.env.PORT), process.env.HOST)
process.on("SIGTERM", () => server.close(() => process.exit(0)))
`

/** A repository with a server that responds to every request with the status of its commit. */
export class Shop {
  readonly path: string

  /** `region`: keys of its one region, production. `owner`: the user that may read it; git allows no other. */
  constructor(path: string, region: string, owner?: number) {
    this.path = path
    mkdirSync(path)
    writeFileSync(join(path, "immunity.yaml"), pipeline(region))
    writeFileSync(join(path, "package.json"), '{ "type": "module" }\n')
    writeFileSync(join(path, "Dockerfile"), "FROM localhost/immunity-base\nWORKDIR /app\nCOPY . ./\n")
    this.#git("init", "--quiet", "--initial-branch=main")
    if (owner !== undefined) for (const folder of [path, join(path, ".git")]) chownSync(folder, owner, owner)
  }

  commit(subject: string, status = 200): string {
    writeFileSync(join(this.path, "server.js"), `// ${subject}\n${server(status)}`)
    this.#git("add", "--all")
    this.#git("-c", "user.name=Ana", "-c", "user.email=ana@example.com", "commit", "-qm", subject)
    return this.#git("rev-parse", "HEAD").trim()
  }

  #git(...args: readonly string[]): string {
    return git(this.path, "-c", "safe.directory=*", ...args)
  }
}

/** Without a bake, released routers lose their fallback pool before their first check of the new one, and return 503. */
const pipeline = (region: string): string => `version: 1
app: shop
start: node server.js
run: { health: { path: /healthz, every: 200ms, healthy: 1 }, drain: 1s }
regions:
  - { name: production, ${region}, size: 2, compare: { for: 6s, warmup: 0s, minSamples: 50 }, bake: 1s }
`
