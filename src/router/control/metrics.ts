import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { formatAddress, parseAddress } from "../../lib/address.ts"
import type { Stats } from "../../protocol/router.ts"
import type { DataPlane } from "../workers/data-plane.ts"
import { Exposition } from "./exposition.ts"

/** Upper bounds in seconds. */
const edges = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30]

/**
 * Serves `GET /metrics`; returns the address with its actual port. Labels come from the table alone, without
 * paths or users. The server does not keep the process alive.
 */
export function serveMetrics(address: string, dataPlane: DataPlane): Promise<string> {
  const at = parseAddress(address)
  if (!at) throw new Error(`${address} is not an address such as 127.0.0.1:9100`)
  const server = createServer((request, response) => {
    if (request.url !== "/metrics") {
      response.writeHead(404).end("not found; use GET /metrics\n")
      return
    }
    dataPlane.stats().then(
      (stats) => {
        response.writeHead(200, { "content-type": "text/plain; version=0.0.4; charset=utf-8" })
        response.end(asPrometheus(stats))
      },
      () => response.writeHead(500).end("cannot read the router's counters\n"),
    )
  })
  server.unref()
  return new Promise((resolve, reject) => {
    server.once("error", reject)
    server.listen(at, () => {
      const { port } = server.address() as AddressInfo
      resolve(formatAddress({ host: at.host, port }))
    })
  })
}

/** All counts in the text format of Prometheus. */
export function asPrometheus({ routes }: Stats): string {
  const text = new Exposition()
  for (const [route, { pools, own, fellBack, mirror }] of Object.entries(routes)) {
    for (const [pool, instances] of Object.entries(pools)) {
      for (const [instance, counted] of Object.entries(instances)) {
        const labels = { route, pool, instance }
        text.add("immunity_router_requests_total", "counter", labels, counted.requests)
        for (const [status, count] of Object.entries(counted.status))
          text.add("immunity_router_answers_total", "counter", { ...labels, class: status }, count)
        for (const [error, count] of Object.entries(counted.errors))
          text.add("immunity_router_errors_total", "counter", { ...labels, error }, count)
        text.add("immunity_router_aborted_total", "counter", labels, counted.aborted)
        text.add("immunity_router_replayed_total", "counter", labels, counted.replayed)
        text.add("immunity_router_in_flight", "gauge", labels, counted.inFlight)
        text.addHistogram("immunity_router_latency_seconds", labels, counted.histogram, edges)
      }
    }
    for (const [reason, count] of Object.entries(own))
      text.add("immunity_router_own_answers_total", "counter", { route, reason }, count)
    for (const [pool, count] of Object.entries(fellBack))
      text.add("immunity_router_fallbacks_total", "counter", { route, pool }, count)
    if (!mirror) continue
    const labels = { route, to: mirror.to }
    for (const kind of ["sent", "dropped", "failed"] as const)
      text.add("immunity_router_mirrored_total", "counter", { ...labels, kind }, mirror[kind])
  }
  return text.toString()
}
