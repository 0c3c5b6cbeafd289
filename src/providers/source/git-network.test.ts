import { execFileSync } from "node:child_process"
import { chmodSync, readFileSync, writeFileSync } from "node:fs"
import { createServer as createProxy } from "node:http"
import { createServer as createSecure } from "node:https"
import { type AddressInfo, connect, type Server } from "node:net"
import { join } from "node:path"
import { afterEach, beforeEach, describe, expect, it } from "vitest"
import { first } from "../../router/certificates.fixture.ts"
import { testFolder } from "../../testing/folders.ts"
import { accessAdvice } from "./access-advice.ts"
import { gitSource } from "./git.ts"
import { readAddress } from "./git-address.ts"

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

describe("a private repository", () => {
  /** Asks for credentials, and responds to any with this status. */
  async function privateHost(status: number): Promise<string> {
    const port = await listening(
      createSecure(first, ({ headers }, response) => {
        const fields = { "www-authenticate": "Basic", "content-type": "text/plain" }
        response.writeHead(headers.authorization ? status : 401, fields).end("No. ".repeat(100))
      }),
    )
    process.env.GIT_SSL_CAINFO = join(folder, "authority.pem")
    process.env.no_proxy = "127.0.0.1"
    writeFileSync(process.env.GIT_SSL_CAINFO, first.cert)
    return `https://127.0.0.1:${port}/team/theme.git`
  }

  it.each([401, 403, 404])("names the stored token that was refused with %i", async (status) => {
    const tokenOf = () => ({ name: "theme-repo", token: "expired-secret" })
    const source = gitSource({ dir: join(folder, "mirrors"), tokenOf })
    const message = await source
      .head({ url: await privateHost(status), branch: "main" }, signal)
      .catch(String)
    expect(message).toMatch(/token stored as theme-repo was refused.*immunity webhook set theme-repo/)
    expect(message).not.toContain("expired-secret")
  })

  it.each([
    [
      "https://github.com/team/My.Theme.git",
      "could not read Username",
      "TOKEN@api.github.com/repos/team/My.Theme in",
    ],
    [
      "https://gitlab.com/a/b/theme",
      "could not read Username",
      "gitlab.com/api/v4/projects/a%2Fb%2Ftheme in",
    ],
    [
      "https://example.com/theme",
      "batch response: Git credentials for https://example.com/theme not found.",
      "No token",
    ],
    ["git@example.com:theme", "Permission denied (publickey).", "deploy key"],
  ])("at %s gets the fix for its host", (url, said, fix) => {
    expect(accessAdvice(readAddress(url), said, undefined)).toContain(fix)
    expect(accessAdvice(readAddress(url), "Could not resolve host", undefined)).toBeUndefined()
  })

  it("says that a submodule needs a token of its own", async () => {
    const [url, submodule] = [join(folder, "shop"), await privateHost(401)]
    const git = (...args: string[]): string =>
      execFileSync("git", ["-C", url, "-c", "user.name=e", "-c", "user.email=e@x", ...args])
        .toString()
        .trim()
    execFileSync("git", ["init", "--quiet", "--initial-branch=main", url])
    writeFileSync(join(url, ".gitmodules"), `[submodule "theme"]\npath = theme\nurl = ${submodule}\n`)
    git("add", "--all")
    git("update-index", "--add", "--cacheinfo", `160000,${"1".repeat(40)},theme`)
    git("commit", "--quiet", "-m", "first")
    const source = gitSource({ dir: join(folder, "mirrors") })
    await expect(source.archive({ url, branch: "main" }, git("rev-parse", "HEAD"), signal)).rejects.toThrow(
      /^the submodule theme: .*No token is stored for this repository.*immunity webhook set theme-repo < url\.txt/,
    )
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
