import { type ChildProcess, execFileSync, spawn } from "node:child_process"
import { createHash } from "node:crypto"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"

/** The only login of the registry. */
export const login = "ci:let-me-push"
const hashed = "ci:$2b$05$ud1vWBNFMu8aAc14pthV5O3WCKzIxX2fGPbzSaR1ncQUEqyZp8sBG"

/**
 * A real registry with a login, in its own folder; undefined, with a message, when the program is not
 * installed.
 */
export async function realRegistry(dir: string) {
  try {
    execFileSync("docker-registry", ["--version"], { stdio: "ignore" })
  } catch {
    process.stderr.write("SKIPPED, there is no docker-registry here (scripts/setup.sh tests installs it)\n")
    return undefined
  }
  const [port = 0] = await freePorts(1)
  const host = `127.0.0.1:${port}`
  const store = join(dir, "store")
  mkdirSync(store, { recursive: true })
  writeFileSync(join(dir, "htpasswd"), `${hashed}\n`)
  writeFileSync(
    join(dir, "config.yml"),
    `version: 0.1
log: { level: error, accesslog: { disabled: true } }
storage: { filesystem: { rootdirectory: ${store} } }
http: { addr: "${host}" }
auth: { htpasswd: { realm: tests, path: ${join(dir, "htpasswd")} } }
`,
  )
  let running: ChildProcess | undefined
  const responds = () =>
    fetch(`http://${host}/v2/`).then(
      () => true,
      () => undefined,
    )
  const start = async () => {
    if (running) return
    running = spawn("docker-registry", ["serve", join(dir, "config.yml")], { stdio: "ignore" })
    await until("the registry to answer", responds)
  }
  const stop = async () => {
    const ended = running
    running = undefined
    if (!ended) return
    await new Promise((resolve) => {
      ended.once("exit", resolve)
      ended.kill("SIGKILL")
    })
  }
  const authorization = `Basic ${Buffer.from(login).toString("base64")}`
  const type = "application/vnd.docker.distribution.manifest.v2+json"
  await start()
  return {
    host,
    /** The folder with its content. */
    store,
    start,
    stop,
    /** The manifest behind a tag or digest of a repository, fetched with the login. */
    manifest: async (repository: string, reference: string) => {
      const response = await fetch(`http://${host}/v2/${repository}/manifests/${reference}`, {
        headers: { authorization, accept: `${type}, application/vnd.oci.image.manifest.v1+json` },
      })
      return { digest: response.headers.get("docker-content-digest"), text: await response.text() }
    },
    /** Puts an image without files into a repository, as CI would; returns the digest of its manifest. */
    put: async (repository: string, config: object) => {
      const digestOf = (text: string) => `sha256:${createHash("sha256").update(text).digest("hex")}`
      const send = async (url: string, method: string, body = "", type = "application/octet-stream") => {
        const headers = { authorization, "content-type": type }
        const response = await fetch(url, { method, headers, ...(body === "" ? {} : { body }) })
        if (!response.ok) throw new Error(`the registry refused ${url}: ${await response.text()}`)
        return response
      }
      const text = JSON.stringify({
        architecture: "amd64",
        os: "linux",
        config,
        rootfs: { type: "layers", diff_ids: [] },
      })
      const begun = await send(`http://${host}/v2/${repository}/blobs/uploads/`, "POST")
      await send(`${begun.headers.get("location")}&digest=${digestOf(text)}`, "PUT", text)
      const image = {
        mediaType: "application/vnd.docker.container.image.v1+json",
        size: text.length,
        digest: digestOf(text),
      }
      const manifest = JSON.stringify({ schemaVersion: 2, mediaType: type, config: image, layers: [] })
      await send(`http://${host}/v2/${repository}/manifests/${digestOf(manifest)}`, "PUT", manifest, type)
      return { manifest: digestOf(manifest), config: digestOf(text) }
    },
    /** Moves a tag to another image. */
    move: async (repository: string, tag: string, text: string) => {
      const headers = { authorization, "content-type": type }
      const response = await fetch(`http://${host}/v2/${repository}/manifests/${tag}`, {
        method: "PUT",
        headers,
        body: text,
      })
      if (!response.ok) throw new Error(`the tag was not moved: ${await response.text()}`)
    },
  }
}
