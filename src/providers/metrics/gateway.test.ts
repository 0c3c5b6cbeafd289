import { createServer } from "node:http"
import { expect, it } from "vitest"
import { slowMinute } from "../../testing/wait.ts"
import { countersOn, gatewayCounters } from "./gateway.ts"

const labels = (code: number, more: string) => `{code="${code}",method="GET",protocol="http",${more}}`
const service = (pool: string) => `service="shop-shop-production-${pool}-http-80@kubernetesgateway"`
const router = `router="httproute-shop-shop-production-gw-default-web-ep-web-0-fac8de9a@kubernetesgateway",service="x-wrr@kubernetesgateway"`
const seconds = "traefik_service_request_duration_seconds"
const page = `# TYPE process_start_time_seconds gauge
process_start_time_seconds 1.79809450319e+09
traefik_service_requests_total${labels(200, service("r1"))} 90
traefik_service_requests_total${labels(499, service("r1"))} 4
${seconds}_bucket${labels(499, `${service("r1")},le="0.1"`)} 1
${seconds}_bucket${labels(499, `${service("r1")},le="5"`)} 2
${seconds}_bucket${labels(499, `${service("r1")},le="+Inf"`)} 4
traefik_service_requests_total${labels(502, service("r2"))} 3
traefik_service_requests_total${labels(200, service("r2"))} 7
traefik_service_requests_total${labels(200, 'service="other-shop-r1-http-80@kubernetesgateway"')} 1
${seconds}_bucket${labels(200, `${service("r2")},le="0.1"`)} 5
${seconds}_bucket${labels(200, `${service("r2")},le="+Inf"`)} 7
${seconds}_bucket${labels(502, `${service("r2")},le="0.1"`)} 3
${seconds}_bucket${labels(502, `${service("r2")},le="+Inf"`)} 3
traefik_router_requests_total${labels(200, router)} 97
traefik_router_requests_total${labels(503, router)} 5
`

it("counts each Service of the namespace, and a client that left only if it had waited for long", () => {
  const { services } = countersOn(page, "shop")
  expect([...services.keys()]).toEqual(["shop-production-r1", "shop-production-r2"])
  expect(services.get("shop-production-r1")).toEqual({ requests: 92, bad: 2, latency: [] })
  // 8 requests up to 100 ms, 2 above; one bound separates them.
  const latency = [
    [212, 8],
    [244, 2],
  ]
  expect(services.get("shop-production-r2")).toEqual({ requests: 10, bad: 3, latency, edges: [212] })
})

it("adds up a Service over listeners and positions, as newer versions of Traefik name it", () => {
  const named = (listener: string, index: number) =>
    `service="httproute-shop-shop-production-gw-default-web-ep-${listener}-0-${"af".repeat(10)}-svc-shop-shop-production-r3-${index}@kubernetesgateway"`
  const more = [
    labels(500, named("web", 1)),
    labels(200, named("web", 0)),
    labels(200, named("websecure", 0)),
  ]
  const text = `${page}${more.map((one) => `traefik_service_requests_total${one} 300\n`).join("")}`
  expect(countersOn(text, "shop").services.get("shop-production-r3")).toMatchObject({
    requests: 900,
    bad: 300,
  })
})

it("counts requests that the gateway rejected before they reached a Service", () => {
  expect(countersOn(page, "shop").httpRoutes.get("shop-production")).toMatchObject({ requests: 102, bad: 5 })
})

it("reports missing gateway metrics", () => {
  const withoutRouters = page.replaceAll(/^traefik_router.*\n/gm, "")
  expect(() => countersOn(withoutRouters, "shop")).toThrow("--metrics.prometheus.addrouterslabels")
  expect(() => countersOn("up 1\n", "shop")).toThrow("; check that --gateway-metrics points to Traefik")
})

it("scrapes the endpoint and resets when the gateway restarts", async () => {
  let text = page
  const server = createServer((_, response) => response.end(text)).listen(0, "127.0.0.1")
  await new Promise((resolve) => server.once("listening", resolve))
  const address = server.address()
  const port = typeof address === "object" ? address?.port : 0
  const read = gatewayCounters(`http://127.0.0.1:${port}/metrics`, "shop")
  const first = await read(AbortSignal.timeout(slowMinute))
  expect(first.services.get("shop-production-r1")?.requests).toBe(92)
  text = page.replace("1.79809450319e+09", "1.8e+09")
  expect((await read(AbortSignal.timeout(slowMinute))).boot).not.toBe(first.boot)
  server.close()
  server.closeAllConnections()
  await expect(read(AbortSignal.timeout(slowMinute))).rejects.toThrow()
})
