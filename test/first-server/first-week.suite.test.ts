// The tasks of "Your first week" that the journey leaves out.
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { exit } from "../../src/lib/exit.ts"
import { stopAtFirstFailure } from "../support/for-tests.ts"
import { canBoot } from "./machine.ts"
import { api, branch, linesOf, source, web } from "./pages.ts"
import { Server } from "./server.ts"
import { longWait, visit } from "./site.ts"

describe.skipIf(!canBoot)("on a server with one application", () => {
  stopAtFirstFailure()
  const cleanup = new AsyncDisposableStack()
  let server: Server
  beforeAll(async () => {
    server = await Server.boot(cleanup, ["store"])
    await server.installAndDeploy()
    await server.shop.awaitState()
    await server.shop.order("item=tea")
    expect((await server.shop.state()).rows).toHaveLength(1)
    server.shop.inClone("git pull -q")
  })
  afterAll(() => cleanup.disposeAsync())

  async function storeServes() {
    const load = (path: string) => () =>
      visit(server.network, `https://store.example.com${path}`).then(({ body }) => body)
    await expect.poll(load("/api/items"), { timeout: longWait, interval: 1_000 }).toBe('["tea"]')
    await expect.poll(load("/")).toContain("<h1>Store</h1>")
  }

  it("a front end and an API share one domain", async () => {
    await server.follow(api, server.initReplies(""))
    await server.follow(web, server.initReplies("store.example.com", { needsToken: false }))
    await storeServes()
  })

  it("init does not deploy an application whose domain another one has", async () => {
    await server.network.onServer("git clone -q store copy && rm copy/api/immunity.yaml")
    using terminal = server.openTerminal()
    const init = "cd copy/api && immunity init --app copy --host shop.example.com --no-explore"
    expect(await terminal.type(init, [], exit.refused)).toContain("belongs to the application shop")
  })

  it("the application moves to another branch", async () => {
    server.shop.inClone(linesOf(branch).join("\n"))
    await server.follow(source, [["Confirm", "y"]])
    server.shop.inClone("git commit --allow-empty -m 'Release from stable' && git push")
    await server.shop.headIsLive()
  })

  it("everything returns after a power cut", async () => {
    const before = await server.shop.state()
    await server.cutPower()
    expect(await server.shop.awaitState()).toEqual(before)
    await storeServes()
    await server.shop.headIsLive()
  })

  it("a new server recovers all three applications, and deploys the next push to the new branch", async () => {
    const before = await server.shop.state()
    await server.loseAndRecover()
    expect(await server.shop.awaitState()).toEqual(before)
    await storeServes()
    server.shop.inClone("git commit --allow-empty -m 'Release on the new server' && git push")
    await server.shop.headIsLive()
  })
})
