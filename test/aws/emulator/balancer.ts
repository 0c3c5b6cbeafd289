import { once } from "node:events"
import {
  Agent,
  createServer,
  type IncomingMessage,
  request,
  type Server,
  type ServerResponse,
} from "node:http"
import type { AddressInfo } from "node:net"
import type { Action } from "@aws-sdk/client-elastic-load-balancing-v2"
import type { Fleet, Machine } from "./fleet.ts"
import type { MetricStore } from "./metric-store.ts"

type Listener = { readonly rule: string; readonly targetPort: number; readonly zones: readonly string[] }

/** Serves one listener rule: checks its targets, forwards requests by its weights, and records the metrics. */
export class Balancer {
  readonly rule: string
  /** Targets in other Availability Zones get neither checks nor requests. */
  readonly zones: readonly string[]
  /** The rule's actions in moto. */
  actions: readonly Action[] = []
  readonly #targetPort: number
  /** The parameters of CreateTargetGroup, by name. */
  readonly #healthChecks = new Map<string, URLSearchParams>()
  readonly #fleet: Fleet
  readonly #metrics: MetricStore
  readonly #agent = new Agent({ keepAlive: true })
  readonly #server: Server = createServer({ keepAliveTimeout: 600_000 }, (incoming, response) =>
    this.#serve(incoming, response),
  )
  readonly #timer = setInterval(() => this.#check(), 500)

  constructor({ rule, targetPort, zones }: Listener, fleet: Fleet, metrics: MetricStore) {
    this.zones = zones
    this.rule = rule
    this.#targetPort = targetPort
    this.#fleet = fleet
    this.#metrics = metrics
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  get weights(): ReadonlyMap<string, number> {
    const { TargetGroupArn, ForwardConfig } = this.actions.find(({ Type }) => Type === "forward") ?? {}
    const groups = ForwardConfig?.TargetGroups?.length
      ? ForwardConfig.TargetGroups
      : [{ TargetGroupArn, Weight: 1 }]
    return new Map(
      groups.flatMap(({ TargetGroupArn: arn, Weight = 1 }) => (arn ? [[arn, Weight] as const] : [])),
    )
  }

  addHealthCheck(targetGroup: URLSearchParams): void {
    this.#healthChecks.set(targetGroup.get("Name") ?? "", targetGroup)
  }

  async listen(): Promise<void> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening")
  }

  close(): void {
    clearInterval(this.#timer)
    this.#server.close().closeAllConnections()
    this.#agent.destroy()
  }

  /** As on AWS, only the target groups that the rule names are checked. */
  #check(): void {
    for (const arn of this.weights.keys()) {
      const targets = this.#targetsOf(arn)
      if (targets.length > 0) this.#record("HealthyHostCount", arn, targets.filter(isHealthy).length)
      const check = this.#healthChecks.get(arn.split("/")[1] ?? "")
      const path = check?.get("HealthCheckPath") ?? "/"
      const passes = (status = 0): boolean =>
        (check?.get("Matcher.HttpCode") ?? "200").split(",").some((range) => {
          const [from = 0, to = from] = range.split("-").map(Number)
          return status >= from && status <= to
        })
      for (const target of targets) {
        const report = (passed: boolean): void => {
          if (target.health !== "draining") target.health = passed ? "healthy" : "unhealthy"
        }
        request({ host: target.address, port: this.#targetPort, path, agent: this.#agent })
          .on("response", (response) => report(passes(response.resume().statusCode)))
          .on("error", () => report(false))
          .end()
      }
    }
  }

  #serve(incoming: IncomingMessage, response: ServerResponse): void {
    const isSticky = this.actions.some((one) => one.ForwardConfig?.TargetGroupStickinessConfig?.Enabled)
    const cookie = decodeURIComponent(/AWSALBTG=([^;]+)/.exec(incoming.headers.cookie ?? "")?.[1] ?? "")
    // A cookie outranks the weights, even a weight of 0.
    const arn = isSticky && this.weights.has(cookie) ? cookie : this.#byWeight()
    const targets = arn === undefined ? [] : this.#targetsOf(arn)
    // Without a healthy target, a load balancer uses all of them.
    const usable = targets.some(isHealthy) ? targets.filter(isHealthy) : targets
    const target = usable[Math.floor(Math.random() * usable.length)]
    const fail = (status: number): void => {
      this.#record("HTTPCode_ELB_5XX_Count", undefined, 1)
      response.writeHead(status).end()
    }
    if (!target) return fail(503)
    const began = performance.now()
    target.inFlight += 1
    response.once("close", () => {
      target.inFlight -= 1
      if (target.health === "draining" && target.inFlight === 0) this.#fleet.stop(target)
    })
    this.#record("RequestCount", arn, 1)
    request({ host: target.address, port: this.#targetPort, path: incoming.url, agent: this.#agent })
      .on("response", (reply) => {
        const status = reply.statusCode ?? 502
        this.#record("TargetResponseTime", arn, (performance.now() - began) / 1_000)
        if (status >= 500) this.#record("HTTPCode_Target_5XX_Count", arn, 1)
        const headers = isSticky ? { "set-cookie": `AWSALBTG=${encodeURIComponent(arn ?? "")}` } : {}
        reply.pipe(response.writeHead(status, headers))
      })
      .on("error", () => (response.headersSent ? response.destroy() : fail(502)))
      .end()
  }

  #byWeight(): string | undefined {
    let rest = Math.random() * [...this.weights.values()].reduce((sum, weight) => sum + weight, 0)
    for (const [arn, weight] of this.weights) {
      rest -= weight
      if (rest < 0) return arn
    }
    return undefined
  }

  #targetsOf(arn: string): readonly Machine[] {
    return [...this.#fleet.machines.values()].filter(
      (one) => one.targetGroup === arn && one.health !== "draining" && this.zones.includes(one.zone),
    )
  }

  #record(name: string, targetGroup: string | undefined, value: number): void {
    const loadBalancer = /listener-rule\/(app\/[^/]+\/[^/]+)/.exec(this.rule)?.[1] ?? ""
    this.#metrics.add(name, [loadBalancer, ...(/targetgroup\/.*/.exec(targetGroup ?? "") ?? [])], value)
  }
}

const isHealthy = ({ health }: Machine): boolean => health === "healthy"
