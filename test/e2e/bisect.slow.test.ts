import { afterAll, beforeAll, expect, it, vi } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, commandLineOf, smallPapi } from "../support/for-tests.ts"

vi.setConfig({ testTimeout: 6 * slowMinute })

const pipeline = ([sandbox, production]: readonly number[]) =>
  smallPapi(`regions:
  - { name: sandbox, listen: ${sandbox}, mirror: production, compare: { for: 8s, warmup: 0s, minSamples: 20 } }
  - { name: production, listen: ${production}, bake: 0s, compare: none }
`)

/** A program whose flaw fails the requests of all users, also the copied ones. */
const server = `import { readFileSync } from "node:fs"
import { createServer } from "node:http"
const { flaw } = JSON.parse(readFileSync(new URL("./papi.json", import.meta.url), "utf8"))
createServer((request, response) => {
  response.writeHead(flaw === "errors" && request.url !== "/healthz" ? 500 : 200)
  response.end("papi")
}).listen(Number(process.env.PORT), "127.0.0.1")
`

let users: NodeJS.Timeout
const statuses = new Set<number>()

const cluster = await clusterForTests(2, pipeline)
const run = commandLineOf(cluster)
beforeAll(async () => {
  cluster.serve()
  const first = cluster.commit("first version", "none", { "server.js": server })
  await cluster.add()
  await cluster.climb(first, "succeeded")
  users = setInterval(() => {
    void fetch(`http://127.0.0.1:${cluster.ports[2]}/`).then(({ status }) => statuses.add(status))
  }, 10)
}, 5 * slowMinute)
afterAll(() => clearInterval(users))

it("bisection finds the faulty commit with mirrored traffic only", async () => {
  cluster.commit("faster start", "none")
  cluster.commit("fewer queries", "none")
  const guilty = cluster.commit("batch writes", "errors")
  const newest = cluster.commit("new colours", "errors")
  const failed = await cluster.until(
    `${newest.slice(0, 7)} to fail in the sandbox`,
    async () =>
      (await cluster.app()).rollouts.find(
        ({ commit, phase }) => commit === newest.slice(0, 7) && phase === "rolled-back",
      ),
    2 * slowMinute,
  )
  const started = await run("bisect", `papi#${failed.number}`, "--reason", "which?", "--yes")
  const found = `The regression was introduced by ${guilty.slice(0, 7)} "batch writes" by Ana.`
  expect(started.stdout.trim().split("\n").at(-1)).toBe(found)
  expect(started.code).toBe(0)
  expect([...statuses]).toEqual([200])
})
