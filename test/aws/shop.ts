import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Users } from "../hosts/users.ts"
import { git } from "../support/cluster.ts"
import type { Emulator, Site } from "./emulator/emulator.ts"

/** `errorRate`: the share of requests that get a 500. `/env` shows what the instance received. */
export function writeImage(folder: string, name: string, errorRate = 0): string {
  mkdirSync(folder, { recursive: true })
  writeFileSync(
    join(folder, "server.cjs"),
    `const { env } = process
const file = env.IMMUNITY_CONFIGURATION_FILE
require("node:http").createServer({ keepAliveTimeout: 600000 }, ({ url }, response) => {
  if (url === "/crash") process.exit(1)
  if (url === "/moved") return response.writeHead(302, { location: "/" }).end()
  if (url === "/env") return response.end(JSON.stringify({ env, file: file && require("node:fs").readFileSync(file, "utf8") }))
  response.statusCode = url !== "/healthz" && Math.random() < ${errorRate} ? 500 : 200
  setTimeout(() => response.end(${JSON.stringify(name)}), url === "/slow" ? 2000 : 0)
}).listen(Number(env.PORT), env.PRIVATE_ADDRESS)
`,
  )
  return folder
}

/** A repository whose build command emulates Packer: it writes the manifest of images that the test made. */
export class Shop {
  readonly path: string
  readonly #emulator: Emulator
  readonly #regions: readonly string[]

  constructor(emulator: Emulator, path: string, sites: readonly Site[], pipeline: object) {
    this.path = path
    this.#emulator = emulator
    this.#regions = [...new Set(sites.map(({ region }) => region))]
    mkdirSync(path)
    const defaults = {
      version: 1,
      start: "node server.cjs",
      build: { command: "cp baked.json packer-manifest.json" },
    }
    writeFileSync(join(path, "immunity.yaml"), JSON.stringify({ ...defaults, ...pipeline }, null, 2))
    git(path, "init", "--quiet", "--initial-branch=main")
  }

  /** Bakes an image in each AWS Region, and commits its manifest. `images` is in Packer's notation. */
  async commit(name: string, errorRate = 0): Promise<{ readonly commit: string; readonly images: string }> {
    const folder = writeImage(`${this.path}-${name}`, name, errorRate)
    const entries: string[] = []
    for (const region of this.#regions)
      entries.push(`${region}:${await this.#emulator.createImage(region, folder)}`)
    const images = entries.join()
    const builds = [{ builder_type: "amazon-ebs", artifact_id: images, packer_run_uuid: name }]
    writeFileSync(join(this.path, "baked.json"), JSON.stringify({ builds, last_run_uuid: name }))
    git(this.path, "add", "--all")
    git(this.path, "-c", "user.name=Ana", "-c", "user.email=ana@example.com", "commit", "-qm", name)
    return { commit: git(this.path, "rev-parse", "HEAD").trim(), images }
  }
}

export const get = ({ balancer }: Site, path = "/", cookie = ""): Promise<Response> =>
  fetch(`http://127.0.0.1:${balancer.port}${path}`, { headers: { cookie } })

/** Timeouts do not count: the emulated load balancer shares the test's process, which a busy machine can stall. */
export const errorResponses = ({ seen }: Users): readonly string[] =>
  seen.flatMap(({ failure }) => (failure?.startsWith("status") ? [failure] : []))

/** The names of the images that respond to 40 requests. */
export async function servedBy(site: Site, cookie = ""): Promise<readonly string[]> {
  const names = new Set<string>()
  for (let i = 0; i < 40; i++) names.add(await (await get(site, "/", cookie)).text())
  return [...names].sort()
}
