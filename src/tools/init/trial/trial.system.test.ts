import { execFile } from "node:child_process"
import { once } from "node:events"
import { readFileSync, writeFileSync } from "node:fs"
import { type AddressInfo, createServer } from "node:net"
import { join, resolve } from "node:path"
import { promisify } from "node:util"
import { afterAll, expect, it, onTestFinished } from "vitest"
import { realEngine } from "../../../../test/support/engine.ts"
import { testFolder } from "../../../testing/folders.ts"
import { slowMinute } from "../../../testing/wait.ts"

const engine = await realEngine()
afterAll(() => engine?.close())

/** The entrypoint connects to a database on the engine's bridge, and runs `onError` if it cannot. */
async function init(onError: string, ...args: readonly string[]) {
  let connections = 0
  const database = createServer((socket) => socket.end(String(connections++))).listen(0)
  onTestFinished(() => void database.close())
  await once(database, "listening")
  const cwd = testFolder()
  writeFileSync(
    join(cwd, "Dockerfile"),
    `FROM ${engine?.base}
COPY server.js ./
HEALTHCHECK CMD ["node", "-e", "fetch('http://127.0.0.1:8080')"]
CMD ["node", "server.js"]`,
  )
  writeFileSync(
    join(cwd, "server.js"),
    `const bridge = require("os").networkInterfaces().eth0[0].address.replace(/\\d+$/, "1")
require("net").connect(${(database.address() as AddressInfo).port}, bridge).resume().on("error", (error) => { ${onError} })
  .on("close", () => require("http").createServer((_, response) => response.end()).listen(process.env.PORT))
process.on("SIGTERM", () => process.exit())`,
  )
  const env = {
    ...process.env,
    DOCKER_HOST: `unix://${engine?.socket}`,
    IMMUNITY_SERVER: "http://127.0.0.1:1",
  }
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [resolve("src/main.ts"), "init", "--app=shop", ...args],
    { cwd, env },
  )
  expect(readFileSync(join(cwd, "immunity.yaml"), "utf8")).toContain("dockerfile: Dockerfile")
  return { stdout, isReached: connections > 0 }
}

it.skipIf(!engine)(
  "lets an image reach a database only with --trial-network",
  { timeout: 5 * slowMinute },
  async () => {
    const stdout = expect.stringContaining("This file works")
    expect(await init("")).toEqual({ stdout, isReached: false })
    expect(await init("", "--trial-network")).toEqual({ stdout, isReached: true })
  },
)

it.skipIf(!engine)(
  "keeps the Dockerfile of an image that needs its database",
  { timeout: 5 * slowMinute },
  async () => {
    expect((await init("throw error")).stdout).toMatch(/does not work yet.*--trial-network/s)
  },
)
