import { createHash } from "node:crypto"
import { createServer, type IncomingMessage } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest"
import { login, realRegistry } from "../../../test/support/registry.ts"
import type { Digest } from "../../core/model/ids.ts"
import type { RegistryCopy } from "../../ports/containers.ts"
import { sharedFolder } from "../../testing/folders.ts"
import { registryImages } from "./registry-images.ts"

const dir = sharedFolder()
const signal = AbortSignal.timeout(60_000)
const [username = "", password = ""] = login.split(":")
const commit = "a".repeat(40)
const config = {
  Labels: { "org.opencontainers.image.revision": commit },
  Volumes: { "/data": {} },
  WorkingDir: "/app",
}
const described = { bytes: 0, volumes: ["/data"], workingFolder: "/app", labels: config.Labels }
const registry = await realRegistry(dir)
afterAll(async () => {
  await registry?.stop()
})

describe.skipIf(!registry)("images of a real registry", () => {
  if (!registry) return
  const images = registryImages({ dir: join(dir, "real") })
  const repository = `${registry.host}/team/web`

  it("are described without an engine, and stay known after a restart", async () => {
    const put = await registry.put("team/web", config)
    const copy = { repository, manifest: put.manifest as Digest }
    const digest = await images.take(copy, { username, password }, signal)
    expect(digest).toBe(put.config)
    expect(await registryImages({ dir: join(dir, "real") }).image(digest, signal)).toEqual({
      id: digest,
      ...described,
    })
    expect(await images.removeImage(digest, signal)).toBe(true)
    expect(await images.image(digest, signal)).toBeUndefined()
    expect(await images.removeImage(digest, signal)).toBe(false)
  })

  it("can be taken and read by several applications at once", async () => {
    const put = await registry.put("team/many", config)
    const copy = { repository: `${registry.host}/team/many`, manifest: put.manifest as Digest }
    const take = async () => {
      const digest = await images.take(copy, { username, password }, signal)
      return images.image(digest, signal)
    }
    const taken = await Promise.all(Array.from({ length: 40 }, take))
    expect(new Set(taken.map((image) => image?.id))).toEqual(new Set([put.config]))
  })

  it("are rejected with the registry's response and a fix", async () => {
    const missing = { repository, manifest: `sha256:${"0".repeat(64)}` as Digest }
    await expect(images.take(missing, { username, password }, signal)).rejects.toThrow(
      /returned HTTP 404 for team\/web@sha256:0/,
    )
    await expect(images.take(missing, undefined, signal)).rejects.toThrow("returned HTTP 401 for team/web")
    await expect(images.take(missing, undefined, signal)).rejects.toThrow("--registry-login")
  })
})

describe("images of a registry with tokens", () => {
  const sha = (text: string) => `sha256:${createHash("sha256").update(text).digest("hex")}` as Digest
  const documents = new Map<string, string>()
  const store = (document: object) => {
    const text = JSON.stringify(document)
    documents.set(sha(text), text)
    return { digest: sha(text) }
  }
  let realm = ""
  let requests: string[] = []
  const responseTo = ({ url = "", headers }: IncomingMessage) => {
    requests.push(url)
    if (url.startsWith("/token"))
      return { status: headers.authorization?.startsWith("Basic ") ? 200 : 403, text: '{"token":"t1"}' }
    const text = documents.get(url.slice(url.lastIndexOf("/") + 1))
    if (headers.authorization !== "Bearer t1") return { status: 401, text: "" }
    return { status: text === undefined ? 404 : 200, text: text ?? "" }
  }
  const server = createServer((request, response) => {
    const { status, text } = responseTo(request)
    const challenge = `Bearer realm="${realm}",service="registry",scope="repository:web:pull"`
    response.writeHead(status, status === 401 ? { "www-authenticate": challenge } : {})
    response.end(text)
  })
  let repository = ""
  beforeAll(async () => {
    await new Promise<void>((done) => server.listen(0, "127.0.0.1", done))
    repository = `127.0.0.1:${(server.address() as AddressInfo).port}/web`
  })
  beforeEach(() => {
    realm = `http://${repository.replace("/web", "")}/token`
    requests = []
  })
  afterAll(() => void server.close())

  const images = registryImages({ dir: join(dir, "tokens") })
  const take = (manifest: Digest) =>
    images.take({ repository, manifest } satisfies RegistryCopy, { username, password }, signal)
  const architecture = process.arch === "x64" ? "amd64" : process.arch

  it("select the current platform from a multi-platform image", async () => {
    const own = store({ architecture, config })
    const other = store({ architecture: "s390x", config: {} })
    const { digest } = store({
      manifests: [
        { ...store({ config: other }), platform: { os: "linux", architecture: "s390x" } },
        { ...store({ config: own }), platform: { os: "linux", architecture } },
      ],
    })
    expect(await take(digest)).toBe(own.digest)
    expect(requests).toContain("/token?service=registry&scope=repository%3Aweb%3Apull")
  })

  it("are rejected when their content is another, and never sent a login over plain HTTP", async () => {
    const { digest } = store({ config: store({ config }) })
    documents.set(digest, "{}")
    await expect(take(digest)).rejects.toThrow(/returned content with digest sha256:.*the image was rejected/)
    requests = []
    // This server by an address that does not look like this machine.
    realm = `http://[::ffff:127.0.0.1]:${repository.replace(/.*:|\/.*/g, "")}/token`
    await expect(take(digest)).rejects.toThrow(
      /refusing to send registry credentials to \[::ffff:7f00:1\]:\d+ over plain HTTP/,
    )
    expect(requests.some((url) => url.startsWith("/token"))).toBe(false)
  })

  it("are never built here", async () => {
    const spec = { context: dir, commit: undefined, network: "none" } as const
    await expect(images.build(spec, () => undefined, signal)).rejects.toThrow("build: { by: ci }")
  })
})
