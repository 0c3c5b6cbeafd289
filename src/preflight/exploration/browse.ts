import { once } from "node:events"
import { mkdir } from "node:fs/promises"
import { type IncomingMessage, request } from "node:http"
import { createServer } from "node:https"
import { type AddressInfo, connect, type Socket } from "node:net"
import { pipeline } from "node:stream"
import { processSandbox } from "../../agent/jobs/confine.ts"
import { selfSigned } from "../../agent/trust/certificate.ts"
import { type BrowserEnvironment, runBrowser } from "../../browser/run-browser.ts"
import type { RecordRequest, ReplayRequest, Site } from "../../browser/runner/protocol.ts"
import { toolPath } from "../../installation/folders.ts"
import { splice } from "../throwaway/gateway.ts"

/** Runs a browser on an instance that speaks plain HTTP at `site.address`, also if `site.url` has HTTPS. */
export async function browse<Request extends RecordRequest | ReplayRequest>(
  site: Site,
  requestFor: (site: Site) => Request,
  options: Pick<BrowserEnvironment, "workspace" | "priority" | "signal">,
): ReturnType<typeof runBrowser<Request>> {
  await using front = site.url.startsWith("https:") ? await withTls(site.address) : undefined
  const address = front ? `127.0.0.1:${front.port}` : site.address
  await mkdir(options.workspace, { recursive: true })
  return await runBrowser(requestFor({ ...site, address }), {
    ...options,
    sandbox: processSandbox,
    path: toolPath(),
    // The step that is under way at the time limit may wait for a response.
    timeout: site.timeLimitMs + 120_000,
    log: () => undefined,
  })
}

/** Ends TLS in front of an address, as a router would. If the browser added the header, other origins would refuse it. */
async function withTls(address: string): Promise<AsyncDisposable & { readonly port: number }> {
  const target = { host: "127.0.0.1", port: Number(address.split(":")[1]) }
  const headersOf = ({ rawHeaders }: IncomingMessage): string[] => [
    ...rawHeaders,
    "X-Forwarded-Proto",
    "https",
  ]
  const server = createServer(await selfSigned(), (incoming, response) => {
    const { method, url: path } = incoming
    const outgoing = request(
      { ...target, method, path, headers: headersOf(incoming), agent: false },
      (reply) => {
        response.writeHead(reply.statusCode ?? 502, reply.rawHeaders).flushHeaders()
        pipeline(reply, response, () => undefined)
      },
    )
    response.on("close", () => outgoing.destroy())
    incoming.pipe(outgoing.on("error", () => response.destroy()))
  }).on("upgrade", (incoming, client, head) => {
    const headers = headersOf(incoming).map((text, at) => text + (at % 2 === 0 ? ": " : "\r\n"))
    const upstream = connect(target)
    upstream.write(
      Buffer.concat([
        Buffer.from(`${incoming.method} ${incoming.url} HTTP/1.1\r\n${headers.join("")}\r\n`, "latin1"),
        head,
      ]),
    )
    splice(client as Socket, upstream)
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  return {
    port: (server.address() as AddressInfo).port,
    [Symbol.asyncDispose]: async () => server.close().closeAllConnections(),
  }
}
