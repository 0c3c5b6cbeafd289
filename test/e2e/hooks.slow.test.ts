import { text } from "node:stream/consumers"
import { expect, it } from "vitest"
import { serveForTest } from "../../src/testing/http-server.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, commandLineOf, smallPapi } from "../support/for-tests.ts"

/** Tells the address of the region whose release succeeded. */
const purge = "await fetch(process.argv[2] + '?url=' + process.env.IMMUNITY_URL)\n"

const papi = await clusterForTests(1, () => "")

it(
  "a hook blocks traffic until an operator overrides it, and a command runs after success",
  async () => {
    /** The requests that arrived, by path. */
    const got = new Map<string, string>()
    const team = await serveForTest(async (request, response) => {
      got.set(request.url ?? "", await text(request))
      if (request.url === "/board") response.writeHead(409).end("freeze until Monday")
      else response.writeHead(204).end()
    })
    const pipeline = smallPapi(`regions:
  - { name: production, listen: ${papi.ports[1]}, bake: 0s }
hooks:
  board: { at: before-traffic, ask: "http://${team}/board" }
  purge: { at: after-success, run: "node purge.js http://${team}/purged" }
`)
    papi.serve()
    papi.commit("first version", "none", { "purge.js": purge, "immunity.yaml": pipeline })
    await papi.add()
    const held = await papi.until(
      "the hook's answer",
      async () => {
        const app = await papi.app()
        return app.sentence.includes("freeze until Monday") ? app : undefined
      },
      slowMinute,
    )
    expect(held.sentence).toMatch(/is waiting in production: blocked by hook board: freeze until Monday\.$/)
    expect(held.todo).toContain("immunity override papi --for 1h")
    expect(JSON.parse(got.get("/board") ?? "")).toMatchObject({
      type: "hook",
      app: "papi",
      region: "production",
    })
    const [rollout] = held.rollouts
    const page = await fetch(`${papi.url}/a/papi/r/${rollout?.number}`).then((response) => response.text())
    expect(page).toContain("board, before traffic, failed: freeze until Monday")
    // Faster than the hook's next question, which comes after half a minute.
    const passed = await commandLineOf(papi)("override", "papi", "--for", "1h", "--reason", "urgent", "--yes")
    expect(passed.code).toBe(0)
    await papi.until(
      "the command after the success",
      async () => [...got.keys()].find((path) => /^\/purged\?url=http:\/\/127/.test(path)),
      2 * slowMinute,
    )
  },
  4 * slowMinute,
)
