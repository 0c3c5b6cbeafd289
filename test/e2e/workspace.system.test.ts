import { execFileSync } from "node:child_process"
import { expect, it } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests } from "../support/for-tests.ts"

const cluster = await clusterForTests(2, () => "")
const ports = { web: cluster.ports[1], api: cluster.ports[2] }
const hasNpm = execFileSync("sh", ["-c", "command -v npm || true"]).length > 0

/** `commit` would otherwise change this file of the root, which releases both. */
const unchanged = { "papi.json": "{}" }

const application = (name: keyof typeof ports, uses: string) => ({
  [`packages/${uses}/package.json`]: JSON.stringify({ name: `@company/${uses}`, version: "1.0.0" }),
  [`packages/${uses}/index.js`]: `module.exports = "${uses} 1"`,
  [`apps/${name}/package.json`]: JSON.stringify({ name, dependencies: { [`@company/${uses}`]: "*" } }),
  [`apps/${name}/server.js`]: `require("http").createServer((_, response) => response.end(require("@company/${uses}"))).listen(process.env.PORT, "127.0.0.1")`,
  [`apps/${name}/immunity.yaml`]: `version: 1
app: ${name}
build: { root: ../.., command: test -d node_modules || npm install --offline --no-audit }
start: cd apps/${name} && node server.js
run: { health: { every: 200ms, healthy: 1 }, drain: 1s, keep: 0 }
regions: [{ name: production, listen: ${ports[name]}, compare: none, strategy: blue-green, bake: 0s }]
`,
})

const serves = (name: keyof typeof ports, text: string) =>
  cluster.until(
    `${name} to serve ${text}`,
    async () => (await (await fetch(`http://127.0.0.1:${ports[name]}/`)).text()) === text || undefined,
    slowMinute,
  )

it.skipIf(!hasNpm)(
  "releases each of two applications of a workspace only when a package that it uses changes",
  async () => {
    cluster.serve()
    cluster.commit("Add the workspace", "none", {
      "package.json": '{ "workspaces": ["apps/*", "packages/*"] }',
      ...unchanged,
      ...application("web", "brand"),
      ...application("api", "db"),
    })
    for (const name of ["web", "api"])
      await cluster.until(
        `${name} to be added`,
        () => cluster.call("POST", "/v1/apps", { url: cluster.repository, folder: `apps/${name}` }),
        slowMinute,
      )
    await Promise.all([serves("web", "brand 1"), serves("api", "db 1")])
    cluster.commit("Rebrand", "none", {
      "packages/brand/index.js": 'module.exports = "brand 2"',
      ...unchanged,
    })
    await serves("web", "brand 2")
    cluster.commit("Migrate", "none", { "packages/db/index.js": 'module.exports = "db 2"', ...unchanged })
    await serves("api", "db 2")
    const subjects = async (name: string) =>
      (await cluster.plane.app(name)).commits.map(({ subject }) => subject).sort()
    expect(await subjects("web")).toEqual(["Add the workspace", "Rebrand"])
    expect(await subjects("api")).toEqual(["Add the workspace", "Migrate"])
  },
  4 * slowMinute,
)
