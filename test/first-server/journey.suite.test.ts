// The path that the README describes, on Docker. CI runs it for every commit, so add a step here for a feature that
// every user meets, instead of starting another installation.
import { spawn } from "node:child_process"
import { once } from "node:events"
import { connect } from "node:net"
import { dirname } from "node:path"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { canListen } from "../../src/lib/can-listen.ts"
import { until } from "../../src/testing/wait.ts"
import { stopAtFirstFailure } from "../support/for-tests.ts"
import { progress } from "../support/steps.ts"
import { canBoot } from "./machine.ts"
import { column, firstServerSteps, linesOf, status, tunnel, unlock } from "./pages.ts"
import { Server } from "./server.ts"
import { type Site, visit } from "./site.ts"

describe.skipIf(!canBoot)("on an empty Debian", () => {
  stopAtFirstFailure()
  const cleanup = new AsyncDisposableStack()
  let server: Server
  let market: Site
  const onBoth = <T>(act: (site: Site) => Promise<T>) => Promise.all([server.shop, market].map(act))
  beforeAll(async () => {
    server = await Server.boot(cleanup)
  })
  afterAll(() => cleanup.disposeAsync())

  it("eight commands lead to a site with HTTPS, a database, a backup and a private dashboard", async () => {
    const startedAt = performance.now()
    expect(await server.installAndDeploy()).toMatch(/backup: taken .*\(configuration, db\)/)
    expect(await until("HTTPS", () => server.shop.state())).toMatchObject({
      url: "https://shop.example.com",
      rows: [],
    })
    await signIn(server)
    const { length } = firstServerSteps.flatMap(linesOf)
    progress(`${length} commands in ${Math.round((performance.now() - startedAt) / 1_000)} seconds`)
    expect(length).toBeLessThanOrEqual(8)
    expect(server.network.messages[0]).toContain("This is a test")
    await expect(once(connect(7300, server.network.server), "connect")).rejects.toThrow("ECONNREFUSED")
    expect(server.shop.inClone("git pull -q && git show --name-only --format=")).toBe(
      ".immunity.schema.json\nimmunity.yaml",
    )
  })

  it("a second product runs from its Compose file, with a proxy, a front end, an API and a database", async () => {
    market = await server.deployMarket()
    expect(await market.awaitState()).toMatchObject({ url: "https://market.example.com", rows: [] })
    expect((await visit(server.network, "https://market.example.com/")).body).toContain("<h1>Market</h1>")
  })

  it("a user saves an order, a pushed migration adds a column, and no request fails", async () => {
    await onBoth(async (site) => {
      await site.order("item=tea")
      site.inClone(linesOf(column).join("\n"))
      expect(await site.withVisitors(() => site.headIsLive())).toEqual(new Set([200]))
      expect((await site.state()).rows).toEqual([{ id: 1, item: "tea", note: null }])
    })
    await server.follow(status)
  })

  // A second rollback within ten minutes would make every analysis on the server take twice as long.
  it("a release that fails only with its users' input is rolled back, and the chat is notified", async () => {
    market.inClone(`sed -i 's/get("item")]/&.map(decodeURIComponent)/' server.js
      git commit -am "Decode the item" && git push`)
    const bad = market.inClone("git rev-parse --short=7 HEAD")
    await market.withVisitors(() => market.statusHas(/Locked/), "item=100%25+tea")
    await expect.poll(() => server.network.messages.join("\n")).toContain(bad)
    const [revert = "", release = ""] = linesOf(unlock)
    market.inClone(revert)
    await server.follow({ commands: release.replace("shop", market.name), printed: [] }, [["Confirm", "y"]])
    expect(await market.withVisitors(() => market.headIsLive())).toEqual(new Set([200]))
  })

  it("a new server recovers from the key alone, and deploys the next push", async () => {
    const before = await onBoth((site) => site.state())
    await server.loseAndRecover()
    expect(await onBoth((site) => site.awaitState())).toEqual(before)
    await signIn(server)
    await onBoth((site) => {
      site.inClone("git commit --allow-empty -m 'Release on the new server' && git push")
      return site.headIsLive()
    })
  })
})

async function signIn({ network, password }: Server) {
  expect(await canListen(7300), "port 7300 must be free for the tunnel").toBe(true)
  const env = { PATH: `${dirname(network.ssh)}:${process.env.PATH}` }
  using _ = spawn("sh", ["-c", `exec ${tunnel?.commands}`], { env })
  const apps = "http://127.0.0.1:7300/v1/apps"
  expect((await until("the tunnel", () => fetch(apps))).status).toBe(401)
  const { headers } = await fetch("http://127.0.0.1:7300/login", {
    method: "POST",
    body: new URLSearchParams({ name: "admin", password }),
    redirect: "manual",
  })
  const cookie = headers
    .getSetCookie()
    .map((one) => one.split(";")[0])
    .join("; ")
  expect(await (await fetch(apps, { headers: { cookie } })).text()).toContain('"shop"')
}
