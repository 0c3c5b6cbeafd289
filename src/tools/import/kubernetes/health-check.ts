import { Type } from "typebox"
import type { Manifest } from "./manifest.ts"
import { durationText } from "./quantity.ts"
import type { Report } from "./report.ts"

const maybe = Type.Optional
const Natural = Type.Integer({ minimum: 0 })
const Probe = Type.Object({
  httpGet: maybe(
    Type.Object({
      path: maybe(Type.String()),
      port: Type.Union([Type.String(), Type.Integer()]),
      scheme: maybe(Type.String()),
      host: maybe(Type.String()),
      httpHeaders: maybe(Type.Array(Type.Object({ name: Type.String(), value: Type.String() }))),
    }),
  ),
  tcpSocket: maybe(Type.Unknown()),
  exec: maybe(Type.Unknown()),
  grpc: maybe(Type.Unknown()),
  initialDelaySeconds: maybe(Natural),
  periodSeconds: maybe(Natural),
  timeoutSeconds: maybe(Natural),
  successThreshold: maybe(Natural),
  failureThreshold: maybe(Natural),
})

export type Port = { readonly name: string; readonly number: number }

const probes = ["readinessProbe", "startupProbe", "livenessProbe"] as const
const instead: Readonly<Record<(typeof probes)[number], string>> = {
  readinessProbe: "only run.health determines which instances receive traffic",
  startupProbe: "a new instance has until the deadline of its region to become healthy",
  livenessProbe: "an instance that fails run.health receives no traffic",
}

/**
 * `run.health` from the first HTTP probe, with the defaults of Kubernetes. Without a port the container is a
 * worker.
 */
export function healthCheckOf(container: Manifest, port: Port | undefined, report: Report): object | "none" {
  const found = probes.flatMap((name) => {
    const probe = container.take(name, Probe)
    return probe ? [{ name, probe, at: container.at(name) }] : []
  })
  const chosen = port === undefined ? undefined : found.find(({ probe }) => probe.httpGet)
  for (const { name, probe, at } of found) {
    if (name === chosen?.name) continue
    const kind = ["httpGet", "tcpSocket", "exec", "grpc"].find((key) => key in probe) ?? "nothing"
    report.dropped(`${at} ${kind}`, instead[name])
  }
  if (!port) {
    report.changed(
      container.at("ports"),
      "no port is declared, so this is a worker, which is healthy while it runs",
    )
    return "none"
  }
  const http = chosen?.probe.httpGet
  if (!chosen || !http) {
    report.changed(
      container.at("readinessProbe"),
      "there is no HTTP probe, so / must respond with 2xx or 3xx; change run.health.path if it does not",
    )
    return { path: "/" }
  }
  const { at, probe } = chosen
  const { path = "/", scheme = "HTTP", port: probePort, httpHeaders = [], host } = http
  if (probePort !== port.name && Number(probePort) !== port.number)
    report.changed(`${at}.httpGet.port ${probePort}`, "the health check uses the port that receives traffic")
  if (scheme.toUpperCase() !== "HTTP")
    report.changed(
      `${at}.httpGet.scheme ${scheme}`,
      "health checks and traffic reach instances over plain HTTP",
    )
  if (host !== undefined)
    report.dropped(`${at}.httpGet.host ${host}`, "the health check connects to the instance directly")
  if (probe.initialDelaySeconds)
    report.dropped(
      `${at}.initialDelaySeconds ${probe.initialDelaySeconds}`,
      "checks start immediately, and a new instance has until its region's deadline to pass",
    )
  const field = httpHeaders.find(({ name }) => name.toLowerCase() === "host")
  for (const header of httpHeaders)
    if (header !== field)
      report.dropped(`${at}.httpGet.httpHeaders[${header.name}]`, "the check sends only Host")
  report.mapped(`${at}.httpGet ${path}`, "run.health")
  // Kubernetes takes 0 for its default as well.
  return {
    path: path.startsWith("/") ? path : `/${path}`,
    ...(field ? { host: field.value } : {}),
    every: durationText(probe.periodSeconds || 10),
    timeout: durationText(probe.timeoutSeconds || 1),
    healthy: probe.successThreshold || 1,
    unhealthy: probe.failureThreshold || 3,
  }
}
