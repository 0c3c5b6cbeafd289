import { spawn } from "node:child_process"
import { join } from "node:path"
import { expect, it } from "vitest"
import { until } from "../../src/testing/wait.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { immunity } from "../support/run.ts"

it("a control plane starts without its container engine, and reports that at start-up and in doctor", async () => {
  const dir = temporaryFolder("immunity-no-engine")
  const socket = join(dir, "nobody.sock")
  const args = ["serve", "--dir", dir, "--port", "0", "--compute", "docker", "--engine", socket]
  const serve = spawn("bin/immunity", args, { stdio: ["ignore", "pipe", "pipe"] })
  const ended = new Promise((resolve) => serve.once("exit", resolve))
  let output = ""
  for (const stream of [serve.stdout, serve.stderr]) stream.on("data", (chunk) => (output += chunk))
  const because = `cannot reach a container engine at ${socket} (ENOENT)`
  await until("it to be told", async () => output.includes(because) && output.includes("immunity serves"))
  const url = /immunity serves (\S+)/.exec(output)?.[1] ?? ""
  const doctor = await immunity(["doctor", "--dir", dir, "--server", url])
  expect(doctor.code).toBe(1)
  expect(doctor.stdout).toMatch(/problem +agent +local: .*cannot reach a container engine /)
  serve.kill("SIGTERM")
  await ended
  await immunity(["agent", "stop", "--dir", dir, "--yes"])
  removeFolder(dir)
})
