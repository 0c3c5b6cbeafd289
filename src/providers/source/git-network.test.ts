import { execFileSync } from "node:child_process"
import { chmodSync, readFileSync, writeFileSync } from "node:fs"
import { createServer as createProxy } from "node:http"
import { createServer as createSecure } from "node:https"
import { type AddressInfo, connect, type Server } from "node:net"
import { join } from "node:path"
import { afterEach, beforeEach, describe, expect, it } from "vitest"
import { first } from "../../router/certificates.fixture.ts"
import { testFolder } from "../../testing/folders.ts"
import { gitSource } from "./git.ts"

let folder: string
const before = { ...process.env }
const servers: Server[] = []
beforeEach(() => {
  folder = testFolder()
})
afterEach(() => {
  process.env = { ...before }
  for (const server of servers.splice(0)) server.close()
})

const listening = async (server: Server): Promise<number> => {
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  return (server.address() as AddressInfo).port
}
const signal = new AbortController().signal
const headOf = (url: string): Promise<string> =>
  gitSource({ dir: join(folder, "mirrors") }).head({ url, branch: "main" }, signal)

describe("a repository behind a proxy with a private certificate authority", () => {
  /** A git server with static files, under a name that only the proxy can resolve. */
  async function gitHost(): Promise<{
    readonly head: string
    readonly secure: number
    readonly proxy: string
    readonly requests: string[]
  }> {
    const repo = join(folder, "papi.git")
    const git = (...args: string[]): string =>
      execFileSync("git", ["-c", "user.name=e", "-c", "user.email=e@x", ...args], { encoding: "utf8" }).trim()
    git("init", "--quiet", "--bare", "--initial-branch=main", repo)
    const tree = git("-C", repo, "write-tree")
    const head = git("-C", repo, "commit-tree", "-m", "first", tree)
    git("-C", repo, "update-ref", "refs/heads/main", head)
    git("-C", repo, "update-server-info")
    const secure = await listening(
      createSecure(first, (request, response) => {
        const path = (request.url ?? "").split("?")[0] ?? ""
        response.end(path.includes("..") ? undefined : readFileSync(join(folder, path)))
      }),
    )
    const requests: string[] = []
    const proxy = createProxy()
    proxy.on("connect", (request, client) => {
      requests.push(request.url ?? "")
      const to = connect(secure, "127.0.0.1", () => client.write("HTTP/1.1 200 OK\r\n\r\n"))
      for (const socket of [to, client]) socket.on("error", () => undefined)
      to.pipe(client).pipe(to)
    })
    writeFileSync(join(folder, "authority.pem"), first.cert)
    return { head, secure, proxy: `http://127.0.0.1:${await listening(proxy)}`, requests }
  }

  it.each([
    ["https_proxy", "GIT_SSL_CAINFO"],
    ["HTTPS_PROXY", "SSL_CERT_FILE"],
    ["ALL_PROXY", "SSL_CERT_FILE"],
  ])("is read with %s and %s of the control plane", async (proxyName, authorityName) => {
    const { head, secure, proxy, requests } = await gitHost()
    for (const name of Object.keys(process.env))
      if (/_proxy$|^(GIT_)?SSL_/i.test(name)) delete process.env[name]
    process.env[proxyName] = proxy
    process.env[authorityName] = join(folder, "authority.pem")
    expect(await headOf("https://first.test/papi.git")).toBe(head)
    expect(requests).toContain("first.test:443")
    const last = requests.length
    process.env.no_proxy = "127.0.0.1"
    expect(await headOf(`https://127.0.0.1:${secure}/papi.git`)).toBe(head)
    expect(requests).toHaveLength(last)
  })
})

describe("a repository that ssh cannot reach", () => {
  it.each(["git@forge.example: Permission denied (publickey).", "Host key verification failed."])(
    "is rejected with the words of ssh: %s",
    async (words) => {
      writeFileSync(
        join(folder, "ssh"),
        `#!/bin/sh\necho 'Warning: odd' >&2\necho '${words}' >&2\nexit 255\n`,
      )
      chmodSync(join(folder, "ssh"), 0o755)
      process.env.PATH = `${folder}:${process.env.PATH}`
      await expect(headOf("git@forge.example:org/papi")).rejects.toThrow(words)
    },
  )
})
