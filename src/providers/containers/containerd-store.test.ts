import { createHash } from "node:crypto"
import { createServer, type Server } from "node:http"
import { join } from "node:path"
import { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import { afterEach, beforeEach, describe, expect, it } from "vitest"
import type { Digest } from "../../core/model/ids.ts"
import type { ContainerSpec } from "../../ports/containers.ts"
import { testFolder } from "../../testing/folders.ts"
import { dockerEngine } from "./docker.ts"

const sum = (of: string): Digest => `sha256:${createHash("sha256").update(of).digest("hex")}`
const [elsewhere, here] = [sum("the configuration"), sum("the manifest")]

/**
 * Responds like Docker 29 by its documentation: no API version below 1.44, and images named by their
 * manifests.
 */
class Docker29 {
  readonly requests: string[] = []
  readonly tags = new Map<string, Digest>()
  readonly created: Record<string, unknown>[] = []
  loaded = false
  readonly server: Server = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://engine")
    const body = await text(request)
    const [, version, path = ""] = /^(?:\/v1\.(\d+))?(\/.*)$/.exec(pathname) ?? []
    this.requests.push(`${request.method} ${pathname}`)
    const respond = (status: number, value: unknown): void => {
      response.writeHead(status).end(JSON.stringify(value))
    }
    if (version !== undefined && Number(version) < 44)
      return respond(400, {
        message: `client version 1.${version} is too old. Minimum supported API version is 1.44, please upgrade your client to a newer version`,
      })
    if (path === "/version")
      return respond(200, { Version: "29.1.0", ApiVersion: "1.52", MinAPIVersion: "1.44" })
    if (path === "/images/load") {
      this.loaded = true
      return respond(200, { stream: `Loaded image ID: ${here}\n` })
    }
    if (path === "/images/json") return respond(200, [{ Id: here, RepoTags: [...this.tags.keys()] }])
    const image = /^\/images\/(.+)\/(json|tag|get)$/.exec(path)
    if (image) {
      const id = this.tags.get(image[1] ?? "") ?? image[1]
      if (!this.loaded || id !== here) return respond(404, { message: "No such image" })
      if (image[2] === "tag") this.tags.set(`${searchParams.get("repo")}:${searchParams.get("tag")}`, here)
      return respond(image[2] === "tag" ? 201 : 200, { Id: here, Size: 7, Config: {} })
    }
    if (path === "/containers/create") {
      this.created.push(JSON.parse(body))
      return respond(201, { Id: "c1" })
    }
    const [made] = this.created
    if (path === "/containers/c1/changes") return respond(200, null)
    if (path === "/containers/c1/json" && made) {
      const { Image, HostConfig, ...Config } = made
      const State = { Status: "created", Pid: 0, ExitCode: 0, StartedAt: "0001-01-01T00:00:00Z" }
      return respond(200, { Id: "c1", Name: "/c1", Image, Config, HostConfig, State, NetworkSettings: {} })
    }
    respond(404, { message: `no ${path}` })
  })
}

const spec: ContainerSpec = {
  name: "immunity-abcdefabcdef-papi-prod-7-1",
  image: elsewhere,
  command: ["node", "server.js"],
  env: { PORT: "8080" },
  port: 8_080,
  memory: 200 * 1024 ** 2,
  cpus: 1,
  about: { app: "papi", region: "prod", release: "c".repeat(40), instance: "papi-prod-7-1", epoch: 3 },
}

describe("Docker 29", () => {
  let dir: string
  let engine: Docker29
  beforeEach(async () => {
    dir = testFolder()
    engine = new Docker29()
    await new Promise<void>((resolve) => engine.server.listen(join(dir, "engine.sock"), resolve))
  })
  afterEach(() => {
    engine.server.closeAllConnections()
    engine.server.close()
  })
  const opened = () => dockerEngine({ socket: join(dir, "engine.sock"), owner: "abcdefabcdef" })
  const signal = AbortSignal.timeout(60_000)

  it("negotiates its oldest supported API version once", async () => {
    expect(await opened().version(signal)).toBe("29.1.0")
    await opened().version(signal)
    expect(engine.requests).toEqual([
      "GET /v1.41/version",
      "GET /version",
      "GET /v1.44/version",
      "GET /v1.44/version",
    ])
  })

  it("runs an image that another server names by another digest, even after a restart of the agent", async () => {
    await opened().load(elsewhere, Readable.from(["a tar"]), signal)
    const restarted = opened()
    expect(await restarted.image(elsewhere, signal)).toMatchObject({ id: elsewhere })
    const id = await restarted.create(spec, signal)
    expect(engine.created).toMatchObject([{ Image: here, Entrypoint: ["node"], Cmd: ["server.js"] }])
    expect(await restarted.differences(id, spec, signal)).toEqual([])
    expect(await restarted.image(sum("a third one"), signal)).toBeUndefined()
  })
})
