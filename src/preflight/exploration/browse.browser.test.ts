import { execFile, spawnSync } from "node:child_process"
import { once } from "node:events"
import { chmodSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { promisify } from "node:util"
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

const ownNetwork = process.getuid?.() === 0 ? ["--net"] : ["--user", "--map-root-user", "--net"]

it.skipIf("problem" in findBrowser() || spawnSync("unshare", [...ownNetwork, "ip", "link"]).status !== 0)(
  "loads a page again if an address of the machine has changed meanwhile, as when a container starts",
  async () => {
    const folder = testFolder()
    chmodSync(folder, 0o755)
    const script = join(import.meta.dirname, "network-change.fixture.ts")

    const { stdout } = await promisify(execFile)("unshare", [
      ...ownNetwork,
      ...[process.execPath, script, join(folder, "browser")],
    ])

    const { requests, text } = JSON.parse(stdout)
    expect(requests).not.toContainEqual(expect.objectContaining({ status: 0 }))
    expect(text.join()).toContain("Tea")
  },
)
