import { spawn } from "node:child_process"
import { once } from "node:events"
import { closeSync, openSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { expect, it, onTestFinished } from "vitest"
import { testFolder } from "../testing/folders.ts"
import { until } from "../testing/wait.ts"
import { call } from "./router.fixture.ts"

it("a router whose log is on a full disk runs until it is told to stop", async () => {
  const dir = testFolder()
  const full = openSync("/dev/full", "w")
  const program = fileURLToPath(new URL("../main.ts", import.meta.url))
  const router = spawn(process.execPath, [program, "router", "--dir", dir, "--workers", "1"], {
    stdio: ["ignore", full, full],
  })
  closeSync(full)
  onTestFinished(() => void router.kill("SIGKILL"))
  const exit = once(router, "exit")
  await until(
    "the router",
    async () =>
      router.exitCode ?? (await call(join(dir, "control.sock"), "GET", "/state").catch(() => undefined)),
  )
  router.kill("SIGTERM")
  expect(await exit).toEqual([0, null])
})
