import { afterAll, beforeAll, describe, expect, it, vi } from "vitest"
import { type Proof, verify } from "../../src/engine/learning/verify.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, commandLineOf, smallPapi } from "../support/for-tests.ts"

vi.setConfig({ testTimeout: 3 * slowMinute })

const pipeline =
  (window: string) =>
  ([port]: readonly number[]) =>
    smallPapi(`regions:
  - { name: production, listen: ${port}, size: 2, bake: 0s, compare: { for: ${window}, warmup: 1s } }
metrics: { http: false, list: { error_rate: { tolerate: 20pp } } }
signals: { endpoints: true, log_errors: true, memory_growth: true, cpu_usage: true }
`)

const server = (change: string) => `import { createServer } from "node:http"
createServer((request, response) => {
  ${change}
  response.end("a page")
}).listen(Number(process.env.PORT), "127.0.0.1")
`

const cluster = await clusterForTests(1, pipeline("8s"))

describe("the default signals", () => {
  let traffic: NodeJS.Timeout
  const run = commandLineOf(cluster)
  const reaches = (number: number, phase: string) =>
    cluster.until(
      `rollout ${number} to be ${phase}`,
      async () => {
        const view = await cluster.rollout(number)
        return view.summary.phase === phase ? view : undefined
      },
      slowMinute,
    )

  beforeAll(async () => {
    cluster.serve()
    cluster.commit("first version", "none", { "server.js": server("") })
    await cluster.add()
    await reaches(1, "succeeded")
    let n = 0
    traffic = setInterval(() => {
      n += 1
      const path = n % 4 === 0 ? `/old/${n}?token=hunter2` : "/"
      fetch(`http://127.0.0.1:${cluster.ports[1]}${path}`)
        .then((response) => response.text())
        .catch(() => undefined)
    }, 15)
  }, 3 * slowMinute)

  afterAll(() => clearInterval(traffic))

  it("halt on a removed endpoint, and the printed command promotes the release", async () => {
    cluster.commit("remove a page", "none", {
      "server.js": server('if (request.url.startsWith("/old")) response.statusCode = 404'),
    })
    await reaches(2, "holding")
    const { sentence, todo } = await cluster.app()
    expect(sentence).toMatch(/GET \/old\/:id: (\d+) of \1 requests returned 404 \(baseline 0 of \d+\)/)
    expect(todo).toContain("immunity accept papi#2 'GET /old/:id status=404' --reason WHY")

    const mistake = await run(
      "answers",
      "accept",
      "papi#2",
      "GET /unrelated status",
      "--reason",
      "a mistake",
      "--yes",
    )
    expect(JSON.stringify(mistake)).toMatch(
      /matches none of the findings.*Not accepted: GET \/old\/:id status=404/,
    )
    expect((await cluster.app()).locks).toHaveLength(1)
    await run("answers", "accept", "papi#2", "GET /old/:id status", "--reason", "retired", "--yes")
    await reaches(2, "succeeded")
    expect((await cluster.app()).locks).toEqual([])
  })

  it("leave a record that verifies and holds no query string", async () => {
    const proof = await cluster.call<Proof>("GET", "/v1/apps/papi/rollouts/2/proof")
    expect(verify(proof).differences).toEqual([])
    expect(JSON.stringify(proof)).not.toContain("hunter2")
    expect(JSON.stringify(proof.looks)).toContain('"metric":"endpoints"')
    const { account } = await cluster.plane.rollout(2, "papi")
    expect(account?.unchecked).toContainEqual({
      names: ["memory_growth", "cpu_usage"],
      because: "measured for less than 2m",
    })
  })

  it("halt on an error that only the new release logs", async () => {
    cluster.commit("log an error", "none", {
      "server.js": server('console.error(new TypeError("no total for ana@example.com"))'),
      "immunity.yaml": pipeline("60s")(cluster.ports.slice(1)),
    })
    await reaches(3, "holding")
    expect((await cluster.app()).todo).toContain("papi#3 'log TypeError: no total for' --reason WHY")
  })
})
