// Loads a page while an address of the machine comes and goes, and prints what the browser saw. It needs its own network namespace.
import { execFileSync } from "node:child_process"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import type { RecordRequest } from "../../browser/runner/protocol.ts"
import { browse } from "./browse.ts"

// The first request stops this process, so that the second is still connecting when the address changes.
const page = `<h1>Shop</h1><script>
fetch("/change")
setTimeout(() => fetch("/items").then(async (items) => document.body.append(await items.text())), 80)
</script>`
const change = "sleep 1; ip address add 10.9.0.1/32 dev lo; sleep 1"

let hasChanged = false
const server = createServer(({ url }, response) => {
  if (url === "/change" && !hasChanged) {
    hasChanged = true
    execFileSync("sh", ["-ec", change])
  }
  if (url === "/") response.writeHead(200, { "content-type": "text/html" }).end(page)
  else response.end("Tea")
})
execFileSync("ip", ["link", "set", "lo", "up"])
await once(server.listen(0, "127.0.0.1"), "listening")
const { run } = await browse(
  {
    ...{ url: "https://shop.example", address: `127.0.0.1:${(server.address() as AddressInfo).port}` },
    ...{ paths: ["/"], allow: [], today: "2030-01-31", timeLimitMs: 60_000 },
  },
  (site): RecordRequest => ({ kind: "record", site, steps: 0 }),
  { workspace: String(process.argv[2]), signal: new AbortController().signal },
)
server.close().closeAllConnections()
process.stdout.write(JSON.stringify(run.observations[0]))
