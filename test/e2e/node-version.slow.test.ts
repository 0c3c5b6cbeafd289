import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it, vi } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, commandLineOf } from "../support/for-tests.ts"

const cluster = await clusterForTests(
  1,
  ([port]) => `version: 1
app: papi
build: { command: node --version > built }
test: test "$(node --version)" = "$(cat built)"
start: node server.js "$(cat built) $(node --version)"
run: { health: { every: 200ms, healthy: 1 }, drain: 1s, keep: 0 }
regions: [{ name: production, listen: ${port}, compare: none, strategy: blue-green, bake: 0s }]
`,
)
const immunity = commandLineOf(cluster)
const server = `require("http").createServer((_, response) => response.end(process.argv[2])).listen(process.env.PORT, "127.0.0.1")`

/** A Node that reports another version. */
function install(version: string): string {
  const folder = join(cluster.dir, `node-${version}`)
  mkdirSync(folder, { mode: 0o755 })
  const script = `#!/bin/sh\n[ "$1" = --version ] && exec echo v${version}\nexec ${process.execPath} "$@"\n`
  writeFileSync(join(folder, "node"), script, { mode: 0o755 })
  return folder
}

const serves = (version: string) =>
  cluster.until(
    `a release on Node ${version}`,
    async () => {
      const versions = await (await fetch(`http://127.0.0.1:${cluster.ports[1]}/`)).text()
      return (versions === `v${version} v${version}` && (await cluster.quiet())) || undefined
    },
    slowMinute,
  )

it(
  "builds, tests and runs each release on its own Node, and a rollback returns to the previous one",
  async () => {
    vi.stubEnv("PATH", `${install("21.1.0")}:${install("23.2.0")}:${process.env.PATH}`)
    cluster.serve()
    cluster.commit("Use the server's Node", "none", { "server.js": server, "package.json": "{}" })
    await cluster.add()
    await serves("21.1.0")
    cluster.commit("Move to Node 23", "none", { ".nvmrc": "23\n" })
    await serves("23.2.0")
    expect((await immunity("status", "papi")).stdout).toContain("runtime: Node 23.2.0")
    await immunity("rollback", "papi", "--reason", "too new", "--yes")
    expect((await serves("21.1.0")).regions[0]?.serving?.node).toBe("21.1.0")
  },
  3 * slowMinute,
)
