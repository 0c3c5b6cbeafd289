import { once } from "node:events"
import { chmodSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { findBrowser } from "../../browser/find-browser.ts"
import type { RecordRequest } from "../../browser/runner/protocol.ts"
import { testFolder } from "../../testing/folders.ts"
import { browse } from "./browse.ts"

const page = `<h1>Shop</h1><script>
fetch("https://api.shop.example/items").then(async (items) => document.body.append(await items.text()))
</script>`

it.skipIf("problem" in findBrowser())(
  "tells the application of HTTPS, without making a page's call to another origin need a preflight",
  async () => {
    const seen: string[] = []
    const server = createServer(({ method, url, headers }, response) => {
      seen.push(`${method} ${headers["x-forwarded-proto"]}://${headers.host}${url}`)
      if (url === "/") response.writeHead(200, { "content-type": "text/html" }).end(page)
      else response.writeHead(200, { "access-control-allow-origin": "https://shop.example" }).end("Tea")
    })
    onTestFinished(() => server.close().closeAllConnections())
    await once(server.listen(0, "127.0.0.1"), "listening")
    const folder = testFolder()
    chmodSync(folder, 0o755)

    const { run } = await browse(
      {
        ...{ url: "https://shop.example", address: `127.0.0.1:${(server.address() as AddressInfo).port}` },
        ...{ paths: ["/"], allow: [], today: "2030-01-31", timeLimitMs: 60_000 },
      },
      (site): RecordRequest => ({ kind: "record", site, steps: 0 }),
      { workspace: join(folder, "browser"), signal: new AbortController().signal },
    )

    expect(new Set(seen.filter((request) => !request.endsWith("/favicon.ico")))).toEqual(
      new Set(["GET https://shop.example/", "GET https://api.shop.example/items"]),
    )
    expect(run.observations[0]?.text.join()).toContain("Tea")
  },
)
