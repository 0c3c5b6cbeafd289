import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { afterAll, describe, expect, it, onTestFinished } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { Cluster } from "../support/cluster.ts"
import { realEngine } from "../support/engine.ts"
import { smallPapi } from "../support/for-tests.ts"

const secret = "correct-horse-battery-staple"
const engine = await realEngine()
afterAll(() => engine?.close())

const regions = (port: number | undefined): string =>
  `regions: [{ name: production, listen: ${port}, compare: none, strategy: blue-green, bake: 0s }]\n`
const files = {
  "package.json": "{}",
  "build.js": `const fs = require("fs")
const token = fs.readFileSync("/run/secrets/TOKEN", "utf8")
console.log(token)
fs.writeFileSync("built", process.env.MODE + " " + token.length)`,
  "server.js": `process.on("SIGTERM", () => process.exit(0))
require("http").createServer((_, response) => response.end(require("fs").readFileSync("built"))).listen(process.env.PORT)`,
}

describe.skipIf(engine?.kind !== "podman")("builds with Podman", () => {
  it(
    "package a static site, and mount secrets without recording them",
    async () => {
      if (!engine) return
      const base = engine.base.slice("sha256:".length)
      const cluster = await Cluster.open(
        1,
        ([port]) => smallPapi(regions(port)).replace(/start: .*/, `static: { root: site, image: "${base}" }`),
        { args: ["--compute", "docker", "--engine", engine.socket] },
      )
      onTestFinished(async () => void (await cluster.close()), slowMinute)
      const serves = (text: string): Promise<true> =>
        cluster.until(
          text,
          async () =>
            (await (await fetch(`http://127.0.0.1:${cluster.ports[1]}/cart`)).text()) === text || undefined,
          2 * slowMinute,
        )
      cluster.serve()
      cluster.commit("a static site", "none", { "site/index.html": "home" })
      await cluster.add()
      const changes = [{ key: "TOKEN", value: secret, secret: true }]
      await cluster.call("POST", "/v1/apps/papi/configuration", { changes, reason: "private packages" })
      await serves("home")

      cluster.commit("a secret as an argument", "none", {
        ...files,
        "immunity.yaml": smallPapi(
          `build: { env: { MODE: fast }, config: [TOKEN] }\n${regions(cluster.ports[1])}`,
        ),
        Dockerfile: `FROM ${base}\nARG TOKEN\n`,
      })
      await cluster.until(
        "a failed build",
        async () => JSON.stringify(await cluster.timeline()).includes("TOKEN is a secret") || undefined,
        slowMinute,
      )

      cluster.commit("a secret mount", "none", {
        Dockerfile: `FROM ${base}\nARG MODE\nCOPY . .\nRUN --mount=type=secret,id=TOKEN ["node", "build.js"]\n`,
      })
      await serves(`fast ${secret.length}`)
      const folders = [join(cluster.dir, "server"), join(engine.handed, "..", "podman")]
      const args = ["-rlFs", "--devices=skip", "--exclude-dir=handed", "--exclude=node", secret, ...folders]
      expect(spawnSync("grep", args, { encoding: "utf8" }).stdout).toBe("")
    },
    5 * slowMinute,
  )
})
