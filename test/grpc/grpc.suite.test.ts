import { once } from "node:events"
import { join } from "node:path"
import { type CallOptions, Client, credentials, type ServiceError, status } from "@grpc/grpc-js"
import { build } from "rolldown"
import { afterAll, describe, expect, it } from "vitest"
import { checkHealth } from "../../src/lib/health-check.ts"
import { sleep, until } from "../../src/testing/wait.ts"
import { clusterForTests, commandLineOf, stopAtFirstFailure } from "../support/for-tests.ts"
import { progress } from "../support/steps.ts"

const cluster = await clusterForTests(
  1,
  ([port]) => `version: 1
app: papi
start: node service.cjs
run: { protocol: grpc, health: { service: shop.v1.Orders } }
regions:
  - { name: production, listen: ${port}, size: 2, bake: 5s, compare: { for: 15s, warmup: 3s } }
`,
)
const address = `127.0.0.1:${cluster.ports[1]}`
const client = new Client(address, credentials.createInsecure(), {
  "grpc.enable_retries": 0,
  "grpc.enable_http_proxy": 0,
})
const same = (bytes: Buffer): Buffer => bytes
const failures: ServiceError[] = []
const releases: string[] = []
let calls = 0
let isRunning = true
let deadlineMs = 60_000

const unary = (method: string, options: CallOptions = {}): Promise<string> =>
  new Promise((resolve, reject) => {
    client.makeUnaryRequest(
      `/shop.v1.Orders/${method}`,
      same,
      same,
      Buffer.from("order"),
      options,
      (error, reply) => (error ? reject(error) : resolve(String(reply))),
    )
  })

/** Each message waits for the echo of the one before, so this passes only if both directions stream. */
async function chat(): Promise<void> {
  const call = client.makeBidiStreamRequest("/shop.v1.Orders/Chat", same, same)
  for (const message of ["one", "two"]) {
    call.write(Buffer.from(message))
    expect(String(await once(call, "data"))).toBe(message)
  }
  await once(call.end(), "status")
}

async function keepCalling(call: () => Promise<unknown>): Promise<void> {
  for (; isRunning; calls++) await Promise.all([sleep(25), call().catch((error) => failures.push(error))])
}

const outcomeOf = (commit: string): Promise<string> =>
  cluster.climb(commit, ["succeeded", "rolled-back", "holding", "failed"])

afterAll(() => {
  isRunning = false
  client.close()
})

describe("a @grpc/grpc-js service under calls from one client connection", () => {
  stopAtFirstFailure()

  it("is released, and is healthy only under its own service name", async () => {
    const file = join(cluster.repository, "service.cjs")
    await build({
      input: "test/grpc/service.ts",
      platform: "node",
      logLevel: "silent",
      output: { file, format: "cjs" },
    })
    cluster.serve()
    const first = cluster.commit("first", "none")
    await cluster.add()
    expect(await outcomeOf(first)).toBe("succeeded")
    const check = { address, protocol: "grpc", path: "/", service: "other", userAgent: "test" } as const
    expect(String(await checkHealth(check, AbortSignal.timeout(10_000)))).toMatch(/did not return SERVING/)
  })

  it("splits the calls during a good release, and fails none", async () => {
    for (const call of [
      chat,
      () => unary("Place", { deadline: Date.now() + deadlineMs }),
      async () => releases.push(await unary("Get")),
    ])
      void keepCalling(call)
    expect(await outcomeOf(cluster.commit("good", "none"))).toBe("succeeded")
    expect(failures).toEqual([])
    const switches = releases.filter((release, at) => release !== releases[at - 1]).length
    expect(switches).toBeGreaterThan(20)
    progress(`good release: ${calls} calls, none failed, ${switches} switches between the releases`)
  })

  it("rolls back a release that returns INTERNAL, and counts calls by method", async () => {
    expect(await outcomeOf(cluster.commit("bad", "errors"))).toBe("rolled-back")
    expect([...new Set(failures.map(({ code }) => code))]).toEqual([status.INTERNAL])
    for (let n = 0; n < 20; n++) expect(await unary("Get")).toBe("good")
    progress(`bad release: ${failures.length} calls failed. ${(await cluster.rollout(3)).summary.sentence}`)
    const evidence = await cluster.call("GET", "/v1/apps/papi/rollouts/2/proof")
    expect(JSON.stringify(evidence)).toContain("POST /shop.v1.Orders/Place")
  })

  it("logs each failed call with its status", async () => {
    const logged = await until("the access log", async () => {
      const { stdout } = await commandLineOf(cluster)("logs", "papi", "--access")
      const lines = stdout.split("\n").filter((line) => /Orders\/Place.*"grpcStatus":"INTERNAL"/.test(line))
      return lines.length >= failures.length && lines
    })
    expect(logged).toHaveLength(failures.length)
  })

  it("rolls back a release that hangs under a deadline of one second", async () => {
    await commandLineOf(cluster)("lock", "release", "papi", "--reason", "fixed", "--finding", "bad", "--yes")
    deadlineMs = 1_000
    failures.length = 0
    for (let n = 0; n < 4; n++) void keepCalling(() => unary("Place", { deadline: Date.now() + deadlineMs }))
    expect(await outcomeOf(cluster.commit("hanging", "hangs"))).toBe("rolled-back")
    expect([...new Set(failures.map(({ code }) => code))]).toEqual([status.DEADLINE_EXCEEDED])
    progress(
      `hanging release: ${failures.length} calls failed. ${(await cluster.rollout(4)).summary.sentence}`,
    )
  })
})
