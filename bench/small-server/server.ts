// A server with 2 GB and its own Docker, and a product of two multi-stage images and PostgreSQL on it.
import { execFileSync } from "node:child_process"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { Worker } from "node:worker_threads"
import { megabyte } from "../../src/lib/free-memory.ts"
import { startEngine } from "../../src/tools/containers/own-engine.ts"
import { processesOf, removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { standInServers } from "../../test/compose/stand-ins.ts"
import { MemoryCgroup, noMemoryCgroup } from "../../test/small-server/memory-cgroup.ts"
import { Cluster } from "../../test/support/cluster.ts"
import { commandLineOf } from "../../test/support/for-tests.ts"
import { standInPostgres } from "../../test/support/stand-in-databases.ts"

const total = 2_048 * megabyte
const database = "postgres:15-bookworm"
export const patienceMs = 10 * 60_000

export type Server = Awaited<ReturnType<typeof openServer>>

export async function openServer(cleanup: AsyncDisposableStack, ports: number) {
  if (noMemoryCgroup) throw new Error(`the limit on memory ${noMemoryCgroup}`)
  Object.assign(process.env, { IMMUNITY_OWN_ENGINE: "docker", TMPDIR: "/var/tmp" })
  const cgroup = cleanup.use(new MemoryCgroup(total))
  const dir = cleanup.adopt(temporaryFolder("immunity-small-server"), removeFolder)
  // Containers are not children of the engine's process, so it must be told their cgroup.
  const inCgroup = [
    "sh",
    "-c",
    `[ "$1" != dockerd ] || set -- "$@" --cgroup-parent "$0"; exec "$@"`,
    cgroup.name,
  ]
  const engine = await startEngine(join(dir, "engine"), [...cgroup.enter, ...inCgroup])
  if ("impossible" in engine) throw new Error(engine.impossible)
  cleanup.defer(engine.close)
  const [program, ...own] = engine.command
  const docker = (...args: readonly string[]): string =>
    execFileSync(program, [...own, ...args], { env: engine.env, encoding: "utf8", stdio: "pipe" })
  await standInServers(engine.socket)
  await standInPostgres(engine.socket, database)
  docker("save", "--output", join(dir, "bases.tar"), "node:24", "nginx:1", database)

  mkdirSync(join(dir, "empty"))
  const cluster = await Cluster.open(ports, () => "", {
    app: join(dir, "empty"),
    before: [...cgroup.enter, ...withMeminfoOf(cgroup, join(dir, "meminfo"), cleanup)],
    args: ["--engine", engine.socket],
  })
  cleanup.defer(async () => void (await cluster.close()))
  cluster.serve()
  const commandLine = commandLineOf(cluster)
  return {
    ...{ cluster, cgroup, docker, engineFolder: join(dir, "engine") },
    /** Stands in for the registry. */
    pullBaseImages: () => docker("load", "--input", join(dir, "bases.tar")),
    async immunity(...args: readonly string[]): Promise<void> {
      const { code, stdout, stderr } = await commandLine(...args)
      if (code !== 0) throw new Error(`immunity ${args.join(" ")} exited with ${code}: ${stdout}${stderr}`)
    },
    /** The control plane, the agent and the router. */
    ownProcesses: () => processesOf(cluster.dir).filter(({ name }) => /\/(dist|\.node)\//.test(name)),
  }
}

/** The prefix of a command that sees the cgroup as the machine's memory, as it would on a server of that size. */
function withMeminfoOf(cgroup: MemoryCgroup, file: string, cleanup: AsyncDisposableStack): readonly string[] {
  writeFileSync(file, "")
  const workerData = { file, total, stat: join("/sys/fs/cgroup/memory", cgroup.name, "memory.stat") }
  const worker = new Worker(new URL("meminfo.ts", import.meta.url), { workerData })
  cleanup.defer(async () => void (await worker.terminate()))
  return [
    "unshare",
    "--mount",
    "--propagation=slave",
    "sh",
    "-c",
    'mount --bind "$0" /proc/meminfo && exec "$@"',
    file,
  ]
}

export const fieldOf = (file: string, name: string): number =>
  Number(new RegExp(`^${name}:?\\s+(\\d+)`, "m").exec(readFileSync(file, "utf8"))?.[1])

const random = (file: string, megabytes: number): string =>
  `node -e "fs.writeFileSync('${file}', crypto.randomBytes(${megabytes} * 2 ** 20))"`

/** The API is built by the classic builder, and the front end by BuildKit. `steps` run in their build stages. */
export const productFiles = (
  {
    app = "papi",
    port,
    version,
  }: { readonly app?: string; readonly port: number | undefined; readonly version: number },
  { api = ":", web = ":" }: { readonly api?: string; readonly web?: string } = {},
): Readonly<Record<string, string>> => ({
  "immunity.yaml": `version: 1
app: ${app}
compose: { services: { web: { role: instance, port: 80 }, api: instance, db: service } }
run: { drain: 1s }
regions: [{ name: production, listen: ${port}, size: 1, compare: none, strategy: blue-green, bake: 0s }]
`,
  "compose.yaml": `services:
  web: { build: web, ports: ["80:80"], depends_on: [api] }
  api: { build: api, depends_on: [db], volumes: ["uploads:/uploads"] }
  db:
    image: ${database}
    environment: { POSTGRES_PASSWORD: password-of-the-benchmark }
    volumes: ["db:/var/lib/postgresql/data"]
volumes: { db: {}, uploads: {} }
`,
  "api/Dockerfile": `FROM node:24 AS build
WORKDIR /app
COPY lock ./
RUN ${random("packages", 20)}
COPY . .
RUN ${random("intermediate", 10)} && ${random("bundle", 2)} && ${api}
FROM node:24
COPY --from=build /app/bundle /app/server.js /app/
CMD ["node", "/app/server.js"]
`,
  "api/lock": String(Math.floor(version / 10)),
  "api/server.js": `process.on("SIGTERM", () => process.exit())
require("node:http").createServer((_, response) => {
  const socket = require("node:net").connect(5432, "db", () => (socket.destroy(), response.end("${version}")))
  socket.on("error", () => response.writeHead(500).end())
}).listen(3000)
`,
  "web/Dockerfile": `FROM node:24 AS build
WORKDIR /app
COPY lock ./
RUN --mount=type=cache,target=/cache ${random("packages", 20)}
COPY . .
RUN ${random("intermediate", 10)} && ${random("bundle", 2)} && ${web}
FROM nginx:1
COPY site.conf /etc/nginx/conf.d/default.conf
COPY --from=build /app/bundle /app/index.html /usr/share/nginx/html/
`,
  "web/lock": String(Math.floor(version / 10)),
  "web/index.html": `<!doctype html><h1>Version ${version}</h1>`,
  "web/site.conf":
    "server { listen 80; root /usr/share/nginx/html; location /api/ { proxy_pass http://api:3000; } }\n",
})

export const singleContainerFiles = (app: string, port: number): Readonly<Record<string, string>> => ({
  "immunity.yaml": `version: 1
app: ${app}
build: { dockerfile: Dockerfile }
regions: [{ name: production, listen: ${port}, size: 1, compare: none, strategy: blue-green, bake: 0s }]
`,
  Dockerfile: 'FROM node:24\nCOPY server.js /app/\nCMD ["node", "/app/server.js"]\n',
  "server.js": `process.on("SIGTERM", () => process.exit())
require("node:http").createServer((_, response) => response.end("ok")).listen(process.env.PORT)
`,
})
