import { createHash } from "node:crypto"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { first } from "../../src/router/certificates.fixture.ts"
import { pool, rawInstance, routeTo } from "../../src/router/router.fixture.ts"
import { openSite } from "../../src/router/skew/site.fixture.ts"
import { testFolder } from "../../src/testing/folders.ts"
import { noBrowser, openBrowser } from "../support/browser.ts"

/** Accepts a WebSocket and sends one message. */
const greeter = () =>
  rawInstance((socket) =>
    socket.once("data", (request) => {
      const key = /sec-websocket-key: (\S+)/i.exec(String(request))?.[1]
      const accept = createHash("sha1").update(`${key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`).digest("base64")
      socket.write(
        `HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n\x81\x02hi`,
        "latin1",
      )
    }),
  )

it.skipIf(noBrowser).each(["http/1.1", "h2"])(
  "keeps old and new Chromium tabs and WebSockets working over %s",
  async (protocol) => {
    const pem = join(testFolder(), "site.pem")
    writeFileSync(pem, first.cert + first.key)
    const { router, address, shift, promote } = await openSite(
      {},
      protocol === "h2" ? { tls: { cert: pem, key: pem } } : {},
    )
    const url = `${protocol === "h2" ? "https" : "http"}://${address}/`
    const browser = await openBrowser()
    onTestFinished(() => browser.close())
    const context = await browser.newContext({ ignoreHTTPSErrors: true })
    const [oldTab, newTab] = [await context.newPage(), await context.newPage()]
    const api = "fetch('/api').then((response) => response.text())"
    await oldTab.goto(url)

    await shift(99)
    expect(await oldTab.evaluate(api)).toBe("r1")
    await promote()
    expect(await oldTab.evaluate(api)).toBe("r1")

    await newTab.goto(url)
    expect([await newTab.title(), await newTab.evaluate(api)]).toEqual(["r2", "r2"])
    await oldTab.evaluate("import('/spa/lazy-r1Ab3xYz.js')")
    expect(await oldTab.title()).toBe("r1r1")
    const action = "fetch('/', { method: 'POST', body: 'x', headers: { 'next-action': 'r1' } })"
    expect(await oldTab.evaluate(`${action}.then((response) => response.text())`)).toBe("r1:x")

    await oldTab.reload()
    expect(await oldTab.title()).toBe("r2")
    expect(await oldTab.evaluate("performance.getEntriesByType('navigation')[0].nextHopProtocol")).toBe(
      protocol,
    )

    await router.route(routeTo([pool("r3", 100, await greeter())]))
    const socket =
      "new Promise((resolve, onerror) => Object.assign(new WebSocket('/'), { onerror, onmessage: (event) => resolve(event.data) }))"
    expect(await oldTab.evaluate(socket)).toBe("hi")
  },
)
