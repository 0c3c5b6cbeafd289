import { expect, it } from "vitest"
import type { RouteSpec } from "../core/state/effects.ts"
import { dashboardApp } from "../lib/dashboard-route.ts"
import { conflictOf, dashboardDomainOf, dashboardRoute, routedStatus } from "./dashboard-domain.ts"

const domain = "ops.shop.test"

it("reads a domain as routers compare it", () => {
  expect(dashboardDomainOf("Ops.Bücher.test.", "--flag")).toBe("ops.xn--bcher-kva.test")
})

it.each([
  "",
  "localhost",
  "https://a.test",
  "a.test/x",
  "a.test:8443",
  "*.a.test",
  "192.0.2.1",
  "a..test",
  "-a.test",
  "a b.test",
])("refuses the domain %j", (text) => {
  expect(() => dashboardDomainOf(text, "--flag")).toThrow(
    `--flag must be a host name such as immunity.example.com, without a scheme, port, path or wildcard, not "${text}"`,
  )
})

it("leaves a name to the application that has it, but not to a wildcard or a former holder", () => {
  const conflict = (app: string, names: Partial<RouteSpec>) => {
    const routes = [{ ...dashboardRoute(domain, "127.0.0.1:1"), route: `${app}/production`, ...names }]
    return conflictOf(domain, { apps: { [app]: { epoch: 1, generation: 1, routes } } })
  }
  expect(conflict("shop", {})).toContain("ops.shop.test is a host of shop/production")
  expect(conflict("shop", { hosts: ["*.shop.test"] })).toBeUndefined()
  expect(conflict("shop", { formerHosts: [domain] })).toBeUndefined()
  expect(conflict(dashboardApp, {})).toBeUndefined()
})

it("calls a domain served only with a valid certificate and a listener for HTTPS", () => {
  const certificates = [{ host: domain, from: 0, until: 10 }]
  const router = { certificates, listeners: { https: "0.0.0.0:443" }, degraded: undefined }
  expect(routedStatus(domain, router, 5)).toEqual({ domain, state: "served", url: "https://ops.shop.test" })
  expect(routedStatus(domain, router, 10).state).toBe("awaiting-certificate")
  const certificateTroubles = [{ host: domain, problem: "no DNS record" }]
  expect(routedStatus(domain, { ...router, certificateTroubles }, 10)).toMatchObject({
    problem: "no DNS record",
  })
  expect(routedStatus(domain, { ...router, listeners: {}, degraded: "port in use" }, 5)).toMatchObject({
    problem: "port in use",
  })
})
