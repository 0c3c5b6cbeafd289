import { spawn } from "node:child_process"
import { expect, it, vi } from "vitest"
import { testFolder } from "../../src/testing/folders.ts"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { makeWritable, processesOf } from "../../src/tools/demo/leftovers.ts"
import { immunity } from "../support/run.ts"

vi.setConfig({ testTimeout: 3 * slowMinute })

it("one command stops the agent, router and instances, and refuses while the control plane runs", async () => {
  const dir = testFolder()
  const stop = () => immunity(["agent", "stop", "--dir", dir, "--yes"])
  const serve = spawn("bin/immunity", ["serve", "--dir", dir, "--port", "0"], { stdio: "ignore" })
  const ended = new Promise((resolve) => serve.once("exit", resolve))
  const running = (what: string) => processesOf(dir).some(({ name }) => name.includes(` ${what} --`))
  await until("agent and router", async () => running("agent") && running("router"), slowMinute)
  const early = await stop()
  expect([early.code, early.stdout]).toEqual([1, ""])
  expect(early.stderr).toContain("is already open for writing by process")
  serve.kill("SIGTERM")
  await ended
  expect(running("agent")).toBe(true)
  expect(await stop()).toMatchObject({
    code: 0,
    stdout: "stopped: the agent, its router and every instance\n",
  })
  expect(running("router")).toBe(false)
  await until("everything to be gone", async () => processesOf(dir).length === 0, slowMinute)
  expect((await stop()).stderr).toContain("no agent is responding at")
  makeWritable(dir)
})
