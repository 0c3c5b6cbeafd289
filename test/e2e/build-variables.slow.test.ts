import { spawnSync } from "node:child_process"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it, vi } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { git } from "../support/cluster.ts"
import { clusterForTests, commandLineOf } from "../support/for-tests.ts"

const secret = "tok#en$with-symbols"
const pipeline = (port: number | undefined, run: string): string => `version: 1
app: papi
build: { command: site-builder, env: { MODE: "it's $fast" }, config: [TOKEN, API] }
start: node server.js
run: { health: { every: 200ms, healthy: 1 }, drain: 1s, ${run} }
regions: [{ name: production, listen: ${port}, compare: none, strategy: blue-green, bake: 0s }]
`
const builder = `#!/bin/sh
echo "using $TOKEN"
printf %s "$MODE,$API,$UNLISTED,\${#TOKEN}" > built
`
const server = `
const { env } = process
const headers = { authorization: "Bearer " + env.IMMUNITY_CONFIGURATION_TOKEN }
require("http").createServer(async (_, response) => {
  const url = env.IMMUNITY_CONFIGURATION_URL
  const { values } = url ? await (await fetch(url, { headers })).json() : {}
  response.end(JSON.stringify({ built: require("fs").readFileSync("built", "utf8"), env, values }))
}).listen(env.PORT, "127.0.0.1")
`
type Report = {
  readonly built: string
  readonly env: NodeJS.Dict<string>
  readonly values?: NodeJS.Dict<string>
}

const cluster = await clusterForTests(1, ([port]) => pipeline(port, ""))
const immunity = commandLineOf(cluster)
const reportOf = (url: string, isWanted: (report: Report) => boolean): Promise<Report> =>
  cluster.until(
    "a release",
    async () => [(await (await fetch(url)).json()) as Report].find(isWanted),
    slowMinute,
  )
const search = (text: string, folder: string): string =>
  spawnSync("grep", ["-rlF", text, join(cluster.dir, "server/agent", folder)], {
    encoding: "utf8",
  }).output.join("")

it(
  "passes imported secrets to builds, but not to artifacts, logs or previews",
  async () => {
    const tools = join(cluster.dir, "tools")
    mkdirSync(tools)
    writeFileSync(join(tools, "site-builder"), builder, { mode: 0o755 })
    vi.stubEnv("PATH", `${process.env.PATH}:${tools}`)
    cluster.serve()
    cluster.commit("first version", "none", { "server.js": server, "package.json": "{}" })
    await cluster.add()
    const production = `http://127.0.0.1:${cluster.ports[1]}/`
    await reportOf(production, () => true)

    const file = join(cluster.dir, ".env")
    const args = ["config", "import", "papi", file, "--plain", "API", "--reason", "initial setup", "--yes"]
    writeFileSync(file, `API=x\nTOKEN ${secret}\n`)
    expect(await immunity(...args)).toMatchObject({ code: 2, stderr: expect.stringContaining("line 2: ") })
    writeFileSync(file, `export API=/api\r\nTOKEN=${secret}\r\nUNLISTED=private\r\nPORT=80\r\nEMPTY=\r\n`)
    expect((await immunity(...args)).stderr).toMatch(
      /PORT: reserved.*API, TOKEN: .*next build.*run\.config: env/s,
    )
    expect(await cluster.call("GET", "/v1/apps/papi/configuration")).toMatchObject({ version: 1 })

    cluster.commit("second version", "none", { "immunity.yaml": pipeline(cluster.ports[1], "config: env") })
    expect(await reportOf(production, ({ built }) => built.includes("/api"))).toMatchObject({
      built: `it's $fast,/api,,${secret.length}`,
      values: { TOKEN: secret, EMPTY: "" },
      env: { TOKEN: secret },
    })
    expect(search("using ***", "logs")).toContain("build")
    for (const folder of ["logs", "artifacts", "jobs"]) expect(search(secret, folder)).toBe("")

    git(cluster.repository, "branch", "feature")
    const [url = ""] = /http:\S+/.exec((await immunity("preview", "papi", "feature")).stdout) ?? []
    const preview = await reportOf(url, ({ values }) => values?.API === "/api")
    expect(preview.built).toMatch(/,,0$/)
    expect(JSON.stringify(preview)).not.toContain(secret)
  },
  4 * slowMinute,
)
