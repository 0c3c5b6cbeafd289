import { text } from "node:stream/consumers"
import type { ReachablePool, RouteTable } from "../../protocol/route-table.ts"
import { instance, pool, routeTo, TestRouter } from "../router.fixture.ts"

/** A release with its own script, lazy chunk and server action. Only r1 has /logo.png and /private. */
const release = (name: string) =>
  instance(async ({ url = "", headers, socket }, response) => {
    const send = (status: number, type: string, body: string, more = {}) =>
      response.writeHead(status, { "content-type": type, ...more }).end(body)
    if (url.startsWith("/private") && name === "r1") return send(200, "application/json", "private")
    if (url === "/app.js" || url === "/sw.js")
      return send(200, "text/javascript", name, { "cache-control": "max-age=60" })
    const action = headers["next-action"]
    if (action && action !== name) return send(404, "text/plain", name, { "x-nextjs-action-not-found": "1" })
    if (action && url === "/crash") return socket.destroy()
    if (action)
      return send(
        url === "/gone" ? 404 : 200,
        "text/x-component",
        `${name}:${await text(response.req).catch(() => "aborted")}`,
      )
    if (url.endsWith(`-${name}Ab3xYz.js`))
      return send(200, "text/javascript", `document.title += "${name}"`, {
        "cache-control": "public, max-age=600",
      })
    if (url === "/api" || (url === "/logo.png" && name === "r1")) return send(200, "text/plain", name)
    if (!["/", "/crash", "/gone"].includes(url) && !url.startsWith("/spa/"))
      return send(404, "text/plain", name)
    const caching = {
      etag: '"same"',
      "cache-control": "public, max-age=0, s-maxage=60",
      "cdn-cache-control": "max-age=600",
    }
    return send(
      headers["if-none-match"] ? 304 : 200,
      "text/html",
      `<script src="/main-${name}Ab3xYz.js"></script>`,
      caching,
    )
  })

const keyed = (name: string): ReachablePool => ({ pool: name, key: `secret-of-${name}` })

/** A router in front of the stable release r1 and the canary r2, which has no traffic yet. */
export async function openSite(...options: Parameters<typeof TestRouter.open>) {
  const router = await TestRouter.open(...options)
  const [r1, r2] = [await release("r1"), await release("r2")]
  const shift = (weight: number, more: Partial<RouteTable> = {}) => {
    const skew = weight > 0 ? [keyed("r2"), keyed("r1")] : [keyed("r1")]
    return router.route(
      routeTo([pool("r1", 100 - weight, r1), pool("r2", weight, r2)], {
        stable: "r1",
        expose: true,
        skew,
        ...more,
      }),
    )
  }
  const promote = (until = Date.now() + 600_000, more: Partial<RouteTable> = {}) =>
    shift(100, { stable: "r2", skew: [keyed("r2"), { ...keyed("r1"), until }], ...more })
  await shift(0)
  return { router, r1, r2, shift, promote, address: await router.address() }
}
