import { spawn } from "node:child_process"
import { once } from "node:events"
import { chmodSync, copyFileSync, readFileSync, writeFileSync } from "node:fs"
import { request } from "node:https"
import { connect } from "node:net"
import { basename, dirname, join } from "node:path"
import { text } from "node:stream/consumers"
import type { TLSSocket } from "node:tls"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { canListen } from "../../src/lib/can-listen.ts"
import { exit } from "../../src/lib/exit.ts"
import { sleep, until } from "../../src/testing/wait.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { missingIn, type Step, stepsOf } from "../guide/read-page.ts"
import { stopAtFirstFailure } from "../support/for-tests.ts"
import { packed } from "../support/packed.ts"
import { progress, step } from "../support/steps.ts"
import { openTerminal, type Reply } from "../support/terminal.ts"
import { bootMachine, canBoot } from "./machine.ts"
import { type Network, openNetwork } from "./network.ts"
import { publishRepository } from "./repositories.ts"

const stepsIn = (page: string) => stepsOf(readFileSync(`docs/start/${page}.md`, "utf8"))
const [install, deploy, tunnel] = stepsIn("first-server")
const [column, status, unlock, api, web, branch, source] = stepsIn("first-week")
const linesOf = (block: Step | undefined) => block?.commands.trim().split("\n") ?? ["false"]
const longWait = 20 * 60_000

describe.skipIf(!canBoot)("on an empty Debian", () => {
  stopAtFirstFailure()
  const cleanup = new AsyncDisposableStack()
  let [dir, tarball, installed] = ["", "", ""]
  let network: Network
  let machine: Awaited<ReturnType<typeof bootMachine>>
  let inClone: (commands: string) => string

  beforeAll(async () => {
    dir = cleanup.adopt(temporaryFolder("immunity-first"), removeFolder)
    chmodSync(dir, 0o755)
    tarball = await packed(dir)
    network = await openNetwork(dir, cleanup)
    inClone = await publishRepository("shop", dir, network)
    await publishRepository("store", dir, network)
    await boot("first")
  })
  afterAll(() => cleanup.disposeAsync())

  async function boot(name: string) {
    machine = cleanup.use(await bootMachine(join(dir, name), network))
    copyFileSync(tarball, join(machine.root, "root", basename(tarball)))
  }

  /** Types a block at a terminal of the server. `replies` are those to its last command. */
  async function follow(block: Step | undefined, replies: readonly Reply[] = []) {
    using terminal = openTerminal([network.ssh, "-tt", "root@shop.example.com"])
    const login: Reply[] = [
      ["Username", "ana\r"],
      ["Password", `${network.gitea.token}\r`],
    ]
    let output = ""
    for (const line of linesOf(block))
      await step(line, async () => {
        output = await terminal.type(
          line,
          line.startsWith("git clone") ? login : line === linesOf(block).at(-1) ? replies : [],
        )
      })
    expect(missingIn(output, block?.printed ?? []), output).toEqual([])
    return output
  }

  const initReplies = (domain: string, needsToken = true): Reply[] => [
    ["domain", `${domain}\r`],
    [" now?", "y\r"],
    ...(needsToken
      ? ([
          ["access token", `${network.gitea.token}\r`],
          ["Which software", "\r"],
        ] as const)
      : []),
  ]

  async function visit(url: string, form?: string) {
    const { host, pathname: path } = new URL(url)
    const options = { host: network.server, servername: host, headers: { host }, path, agent: false }
    const sent = request({
      ...options,
      method: form ? "POST" : "GET",
      rejectUnauthorized: false,
      signal: AbortSignal.timeout(30_000),
    })
    const [response] = await once(sent.end(form), "response")
    const { issuer, subjectaltname } = (response.socket as TLSSocket).getPeerCertificate()
    expect([issuer.CN, subjectaltname]).toEqual([expect.stringContaining("Pebble"), `DNS:${host}`])
    return { status: response.statusCode, body: await text(response) }
  }

  const state = async () => JSON.parse((await visit("https://shop.example.com/state")).body)
  const currentStatus = () => network.onServer("immunity status shop")
  async function statusHas(wanted: RegExp) {
    const check = () => sleep(3_000).then(async () => wanted.test(await currentStatus()))
    await until(wanted.source, check, longWait, currentStatus)
  }
  /** The state is `Live` until each usual endpoint has been used again. */
  const headIsLive = () =>
    statusHas(new RegExp(`(Healthy|Live): ${inClone("git rev-parse --short=7 HEAD")} is live in production`))

  /** Three visitors load the page every second, or send `form`. Returns their statuses, with 0 for a failed connection. */
  async function withVisitors(action: () => Promise<unknown>, form?: string) {
    const visits: Promise<number>[] = []
    const load = () =>
      visit("https://shop.example.com/", form).then(
        ({ status }) => status,
        () => 0,
      )
    const timer = setInterval(() => visits.push(load()), 333)
    await action().finally(() => clearInterval(timer))
    return new Set(await Promise.all(visits))
  }

  async function signIn() {
    expect(await canListen(7300), "port 7300 must be free for the tunnel").toBe(true)
    const env = { PATH: `${dirname(network.ssh)}:${process.env.PATH}` }
    using _ = spawn("sh", ["-c", `exec ${tunnel?.commands}`], { env })
    const apps = "http://127.0.0.1:7300/v1/apps"
    expect((await until("the tunnel", () => fetch(apps))).status).toBe(401)
    const body = new URLSearchParams({
      name: "admin",
      password: /only now: (\S+)/.exec(installed)?.[1] ?? "",
    })
    const { headers } = await fetch("http://127.0.0.1:7300/login", {
      method: "POST",
      body,
      redirect: "manual",
    })
    const cookie = headers
      .getSetCookie()
      .map((one) => one.split(";")[0])
      .join("; ")
    expect(await (await fetch(apps, { headers: { cookie } })).text()).toContain('"shop"')
  }

  it("eight commands lead to a site with HTTPS, a database, a backup and a private dashboard", async () => {
    const startedAt = performance.now()
    installed = await follow(install, [
      ["Install the packages", "y\r"],
      ["lost server", "\r"],
      ["email address", "ops@example.com\r"],
      ["Accept the terms", "y\r"],
      ["backups go", "s3:s3.example.com/backups/shop\r"],
      ["access key ID", `${network.bucket.env?.AWS_ACCESS_KEY_ID}\r`],
      ["secret key", `${network.bucket.env?.AWS_SECRET_ACCESS_KEY}\r`],
      ["Save the recovery key", "\r"],
      ["notifications go", "\r"],
      ["webhook's URL", "https://chat.example.com/hook\r"],
      ["user name", "admin\r"],
    ])
    expect(await follow(deploy, initReplies("shop.example.com"))).toMatch(
      /backup: taken .*\(configuration, db\)/,
    )
    expect(await until("HTTPS", state)).toMatchObject({ url: "https://shop.example.com", rows: [] })
    await signIn()
    const { length } = stepsIn("first-server").flatMap(linesOf)
    progress(`${length} commands in ${Math.round((performance.now() - startedAt) / 1_000)} seconds`)
    expect(length).toBeLessThanOrEqual(8)
    expect(network.messages[0]).toContain("This is a test")
    await expect(once(connect(7300, network.server), "connect")).rejects.toThrow("ECONNREFUSED")
    expect(inClone("git pull -q && git show --name-only --format=")).toBe(
      ".immunity.schema.json\nimmunity.yaml",
    )
  })

  it("a pushed migration adds a column, and no request fails", async () => {
    await visit("https://shop.example.com/", "item=tea")
    inClone(linesOf(column).join("\n"))
    expect(await withVisitors(headIsLive)).toEqual(new Set([200]))
    await follow(status)
    expect((await state()).rows).toEqual([{ id: 1, item: "tea", note: null }])
  })

  it("a release that fails only with its users' input is rolled back, and the chat is notified", async () => {
    inClone(`sed -i 's/get("item")]/&.map(decodeURIComponent)/' server.js
      git commit -am "Decode the item" && git push`)
    const bad = inClone("git rev-parse --short=7 HEAD")
    await withVisitors(() => statusHas(/Locked/), "item=100%25+tea")
    await expect.poll(() => network.messages.join("\n")).toContain(bad)
    const [revert = "", release = ""] = linesOf(unlock)
    inClone(revert)
    await follow({ commands: release, printed: [] }, [["Confirm", "y"]])
    expect(await withVisitors(headIsLive)).toEqual(new Set([200]))
  })

  async function storeServes() {
    const load = (path: string) => () => visit(`https://store.example.com${path}`).then(({ body }) => body)
    await expect.poll(load("/api/items"), { timeout: longWait, interval: 1_000 }).toBe('["tea"]')
    await expect.poll(load("/")).toContain("<h1>Store</h1>")
  }

  it("a front end and an API share one domain", async () => {
    await follow(api, initReplies(""))
    await follow(web, initReplies("store.example.com", false))
    await storeServes()
  })

  it("init does not deploy an application whose domain another one has", async () => {
    await network.onServer("git clone -q store copy && rm copy/api/immunity.yaml")
    using terminal = openTerminal([network.ssh, "-tt", "root@shop.example.com"])
    const init = "cd copy/api && immunity init --app copy --host shop.example.com --no-explore"
    expect(await terminal.type(init, [], exit.refused)).toContain("belongs to the application shop")
  })

  it("the application moves to another branch", async () => {
    inClone(linesOf(branch).join("\n"))
    await follow(source, [["Confirm", "y"]])
    inClone("git commit --allow-empty -m 'Release from stable' && git push")
    await headIsLive()
  })

  it("everything returns after a power cut", async () => {
    const before = await state()
    await machine.reboot()
    expect(await until("the site", state, longWait, currentStatus)).toEqual(before)
    await storeServes()
    await headIsLive()
  })

  it("a new server recovers from the key alone, and deploys the next push", async () => {
    const before = await state()
    await network.onServer("immunity backup now --verify")
    await machine[Symbol.asyncDispose]()
    await boot("next")
    writeFileSync(join(machine.root, "root/recovery-key"), installed.match(/^export .*/gm)?.join("\n") ?? "")
    await follow(install && { ...install, printed: [] }, [
      ["Install the packages", "y\r"],
      ["lost server", "yes\r"],
      ["recovery key", "/root/recovery-key\r"],
    ])
    expect(await until("the site", state, longWait, currentStatus)).toEqual(before)
    await storeServes()
    await signIn()
    inClone("git commit --allow-empty -m 'Release on the new server' && git push")
    await headIsLive()
  })
})
