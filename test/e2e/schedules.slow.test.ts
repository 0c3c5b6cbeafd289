import type { ServerResponse } from "node:http"
import { text } from "node:stream/consumers"
import { expect, it } from "vitest"
import type { ScheduleHistory } from "../../src/api/contract/views.ts"
import { serveForTest } from "../../src/testing/http-server.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, commandLineOf } from "../support/for-tests.ts"

const papi = await clusterForTests(1, () => "")

it(
  "a scheduled command finishes on its own release through a rollout and a restart, and a failure is reported",
  async () => {
    const requests: string[] = []
    const waiting: ServerResponse[] = []
    const team = await serveForTest(async (request, response) => {
      requests.push(`${request.url} ${await text(request)}`)
      if (request.url === "/began") waiting.push(response)
      else response.end()
    })
    const received = (pattern: RegExp): Promise<string> =>
      papi.until(
        String(pattern),
        async () => requests.find((request) => pattern.test(request)),
        2 * slowMinute,
      )
    const pipeline = `version: 1
app: papi
start: node server.js
run: { health: { every: 200ms, healthy: 1 }, drain: 0s }
processes:
  report: { start: node report.js, schedule: "* * * * *", zone: Asia/Kathmandu }
  mailer: { start: exec node mailer.js, drain: 1m }
notify: [{ webhook: "http://${team}/notified" }]
regions:
  - { name: production, listen: ${papi.ports[1]}, compare: none, bake: 0s }
`
    const cli = commandLineOf(papi)
    papi.serve()
    const first = papi.commit("first", "none", {
      "immunity.yaml": pipeline,
      "report.js": `await fetch("http://${team}/began")\nawait fetch("http://${team}/finished")`,
      "mailer.js": `setInterval(() => {}, 1000)
process.on("SIGTERM", () => setTimeout(() => fetch("http://${team}/drained").then(() => process.exit(0)), 2000))`,
    })
    await papi.add()
    await received(/^\/began/)

    const second = papi.commit("second", "none", {
      "report.js": 'console.error("Error: no such table")\nprocess.exit(3)',
    })
    await papi.climb(second, "succeeded")
    await received(/^\/drained/)
    papi.kill()
    for (const response of waiting) response.end()
    await received(/^\/finished/)

    expect(await received(/^\/notified/)).toMatch(
      /scheduled command report failed in production: exited with code 3: Error: no such table/,
    )
    const [history] = await papi.call<readonly ScheduleHistory[]>("GET", "/v1/apps/papi/schedules")
    const [failure, success] = history?.runs.slice(-2) ?? []
    expect(success).toMatchObject({ state: "succeeded", commit: first.slice(0, 7) })
    expect(failure).toMatchObject({ state: "failed", commit: second.slice(0, 7) })
    expect(waiting).toHaveLength(1)
    expect((await cli("status", "papi")).stdout).toContain("Schedule failed")
    expect((await cli("schedules", "papi")).stdout).toContain(failure?.job)
    expect((await cli("logs", failure?.job ?? "")).stdout).toBe("Error: no such table\n")
    expect((await cli("scale", "papi", "report=0", "--yes")).stdout).toContain(
      "off until immunity scale papi report=1",
    )
  },
  6 * slowMinute,
)
