import { once } from "node:events"
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { createServer, request } from "node:http"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { assert, describe, expect, it, onTestFinished } from "vitest"
import { AgentState } from "../../../src/agent/agent-state.ts"
import { serveAgent, socketPath } from "../../../src/agent/server.ts"
import type { Agent } from "../../../src/ports/agent.ts"
import { bindAgent } from "../../../src/protocol/agent-rpc.ts"
import { RemoteError } from "../../../src/protocol/errors.ts"
import { localMethods } from "../../../src/protocol/legacy/agent-methods.ts"
import { fromWire, toWire } from "../../../src/protocol/legacy/route-names.ts"
import { controlMethods, readAppEntry, statsMethods } from "../../../src/protocol/router.ts"
import { call, closerOf, type Method, overSocket } from "../../../src/protocol/rpc.ts"
import { embeddedRouter } from "../../../src/providers/router/embedded.ts"
import { StateFile } from "../../../src/router/control/state-file.ts"
import { type Exchange, exchangesOf, recordingFolder, releasedCommits } from "./recordings.ts"

const routerMethods: readonly Method[] = [...Object.values(controlMethods), ...Object.values(statsMethods)]
const agentMethods: readonly Method[] = [...bindAgent({} as Agent), localMethods.shutdown]
const signal = AbortSignal.timeout(120_000)

const endpointOf = ({ endpoint }: Exchange): string => endpoint.split("?")[0] ?? ""
const isAgent = ({ socket }: Exchange): boolean => socket === "agent.sock"
const methodOf = (exchange: Exchange): Method | undefined =>
  (isAgent(exchange) ? agentMethods : routerMethods).find(({ endpoint }) => endpoint === endpointOf(exchange))
const parsed = (body: string): unknown => (body === "" ? undefined : JSON.parse(body))

describe.each(releasedCommits)("the recordings of %s", (commit) => {
  const exchanges = exchangesOf(commit)
  const accepted = exchanges.filter(({ status }) => status === 200)

  it("reach today's agent with every field unchanged", async () => {
    const { dir, calls } = await recordingAgent()
    const requests = accepted.filter((one) => isAgent(one) && endpointOf(one) !== "POST /v1/shutdown")
    expect(requests.length).toBeGreaterThan(15)
    for (const exchange of requests) {
      expect((await replay(socketPath(dir), exchange)).status, exchange.endpoint).toBe(200)
      const received = calls.splice(0).flat()
      for (const field of Object.values(parsed(exchange.request) ?? {}))
        expect(received, exchange.endpoint).toContainEqual(field)
    }
  })

  it("get an error in the released form if that agent rejected them", async () => {
    const { dir } = await recordingAgent()
    const rejected = exchanges.filter(
      (one) => isAgent(one) && /fence|unknown/.test(one.endpoint) && one.status === 400,
    )
    expect(rejected).toHaveLength(2)
    for (const exchange of rejected)
      expect(await replay(socketPath(dir), exchange)).toMatchObject({
        status: 400,
        body: { error: expect.any(String) },
      })
  })

  it("are read by today's router with every field unchanged", () => {
    const requests = accepted.filter((one) => !isAgent(one))
    expect(requests.map(endpointOf)).toEqual(expect.arrayContaining(["PUT /table", "POST /release"]))
    for (const exchange of requests) {
      const message = parsed(exchange.request)
      expect(methodOf(exchange), exchange.endpoint).toBeDefined()
      expect(methodOf(exchange)?.request(message, ""), exchange.endpoint).toEqual(message)
    }
  })

  it("have responses that today's client reads unchanged, and errors whose code it knows", async () => {
    const peer = await replayingPeer()
    const codes = new Set<string>()
    for (const exchange of exchanges) {
      const method = methodOf(exchange) ?? controlMethods.state
      peer.next = exchange
      const open = overSocket(join(peer.dir, "control.sock"))
      const connection = { peer: "agent", open, unreachable: (cause: Error) => cause } as const
      const response = await call<unknown, unknown>(connection, method, undefined, signal).catch(
        (error) => error,
      )
      if (exchange.status === 200) expect(response, exchange.endpoint).toEqual(parsed(exchange.response))
      else {
        assert(response instanceof RemoteError, exchange.endpoint)
        expect(exchange.response).toContain(JSON.stringify(response.reason))
        codes.add(response.code)
      }
    }
    expect([...codes]).toEqual(expect.arrayContaining(["stale", "invalid", "unknown-method"]))
  })

  it("have router states and statistics that today's provider translates", async () => {
    const peer = await replayingPeer()
    const router = embeddedRouter(peer)
    let requests = 0
    let routes = 0
    for (const exchange of accepted) {
      peer.next = exchange
      if (exchange.endpoint === "GET /state")
        routes += (await router.state(signal)).apps.papi?.routes.length ?? 0
      if (exchange.endpoint !== "GET /stats") continue
      for (const { pools } of Object.values((await router.counters(signal)).routes))
        for (const counters of Object.values(pools).flatMap(Object.values)) {
          expect(counters.bad).toBeLessThanOrEqual(counters.requests)
          requests += counters.requests
        }
    }
    expect(routes).toBeGreaterThan(0)
    expect(requests).toBeGreaterThan(0)
  })

  it("have routes that today's version would send in the same form", () => {
    for (const exchange of accepted.filter(({ endpoint }) => endpoint === "PUT /table")) {
      const { routes } = readAppEntry({ ...JSON.parse(exchange.request), digest: "" }, "")
      expect(routes.map((route) => toWire(fromWire(route)))).toEqual(JSON.parse(exchange.request).routes)
    }
  })

  it("have state files that today's agent and router load", async () => {
    const dir = folder()
    for (const name of ["agent.json", "state.json"])
      copyFileSync(join(recordingFolder(commit), `${name}.txt`), join(dir, name))
    const firstLine = (name: string) => JSON.parse(readFileSync(join(dir, name), "utf8").split("\n")[0] ?? "")
    const { version: _, ...routingState } = firstLine("state.json")
    expect(await new StateFile(dir).load()).toEqual({ routingState, degraded: undefined })
    const { specs, released } = firstLine("agent.json")
    const agent = await AgentState.open(dir)
    const [running = ""] = Object.keys(specs)
    expect(agent.spec(running)).toMatchObject({ app: "papi", spec: specs[running].spec })
    expect(agent.wasReleased(released[0])).toBe(true)
    expect(agent.reasonToRefuse("papi", 0)).toBeDefined()
  })
})

it.each(["cdf99f51", "011670fa"])(
  "the recordings of %s include services, protection checks and a tested backup",
  (commit) => {
    const accepted = exchangesOf(commit).filter(({ status }) => status === 200)
    expect(accepted.map(endpointOf)).toEqual(
      expect.arrayContaining(["POST /v1/apply-service", "POST /v1/check-protection"]),
    )
    const observations = accepted.filter(({ endpoint }) => endpoint === "POST /v1/observe")
    expect(observations.map(({ response }) => parsed(response))).toContainEqual(
      expect.objectContaining({
        services: [expect.objectContaining({ state: "ready" }), expect.objectContaining({ state: "ready" })],
        backups: expect.objectContaining({ restored: { papi: expect.any(Number) } }),
      }),
    )
  },
)

function folder(): string {
  const dir = mkdtempSync(join(tmpdir(), "exchanges-"))
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }))
  return dir
}

/** Today's server in front of an agent that only notes the arguments of each call. */
async function recordingAgent(): Promise<{ readonly dir: string; readonly calls: unknown[][] }> {
  const calls: unknown[][] = []
  const method = async (...values: unknown[]) => ({ calls: calls.push(values) })
  const dir = folder()
  const server = await serveAgent(new Proxy({} as Agent, { get: () => method }), dir, async () => undefined)
  onTestFinished(server.close)
  return { dir, calls }
}

/** Responds on both sockets of a router's folder with the response of `next`. */
async function replayingPeer(): Promise<{ readonly dir: string; next: Exchange | undefined }> {
  const peer: { readonly dir: string; next: Exchange | undefined } = { dir: folder(), next: undefined }
  for (const name of ["control.sock", "stats.sock"]) {
    const server = createServer((_, response) =>
      response.writeHead(peer.next?.status ?? 500).end(peer.next?.response),
    )
    onTestFinished(closerOf(server))
    await once(server.listen(join(peer.dir, name)), "listening")
  }
  return peer
}

async function replay(socket: string, exchange: Exchange): Promise<{ status: number; body: unknown }> {
  const [method, path] = exchange.endpoint.split(" ")
  const outgoing = request({ socketPath: socket, method, path, agent: false }).end(exchange.request)
  const [response] = await once(outgoing, "response")
  return { status: response.statusCode, body: parsed(await text(response)) }
}
