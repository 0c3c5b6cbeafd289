import { expect, it } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, commandLineOf } from "../support/for-tests.ts"

const cluster = await clusterForTests(
  1,
  ([port]) => `version: 1
app: papi
start: node server.js
run: { health: { every: 200ms, healthy: 1 }, drain: 1s }
regions: [{ name: production, listen: ${port}, compare: none, bake: 0s, deadline: 30s }]
`,
)
const immunity = commandLineOf(cluster)

const output = async (command: string): Promise<string> => {
  const { stdout = "" } = await immunity(command, "papi").catch((error: { stdout?: string }) => error)
  return stdout
}
const commit = (subject: string, code: string): string =>
  cluster.commit(subject, "none", { "package.json": "{}", "server.js": `console.log("${subject}")\n${code}` })
const listen = (port: string): string =>
  `require("http").createServer((_, response) => response.end()).listen(${port}, "127.0.0.1")`

it(
  "names the cause of a failed start and its remedy, and shows the log of the instance",
  async () => {
    cluster.serve()
    commit("creating uploads", `require("fs").mkdirSync(__dirname + "/uploads")`)
    await cluster.add()
    await expect.poll(() => output("why"), { timeout: slowMinute }).toContain("  | creating uploads")
    expect(await output("status")).toMatch(/EACCES.*mkdir 'uploads'.*run: \{ data: \[uploads\] \}/)
    expect(await output("logs")).toMatch(/papi-production-r1-\d+ +\| creating uploads/)

    commit("choosing a port", listen("0"))
    await expect
      .poll(() => output("status"), { timeout: slowMinute })
      .toMatch(/listens on port \d+ instead of \$PORT/)
    await expect.poll(() => output("why"), { timeout: slowMinute }).toContain("  | choosing a port")
  },
  4 * slowMinute,
)
