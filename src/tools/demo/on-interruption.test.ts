import { spawn } from "node:child_process"
import { existsSync, readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { expect, it } from "vitest"
import { until } from "../../testing/wait.ts"

const here = (name: string) => JSON.stringify(fileURLToPath(new URL(name, import.meta.url)))

/** Creates a folder with a process that outlives its parent, reports both, and runs until it is killed. */
const program = (promptsFirst: boolean) => `
import { spawn } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { closeBeforeCleanup, onInterruption } from ${here("on-interruption.ts")}
import { temporaryFolder } from ${here("leftovers.ts")}

const dir = temporaryFolder("immunity-interrupted")
const forever = [process.execPath, "-e", "setInterval(() => {}, 1000)"]
const between = ${JSON.stringify(`
  const { spawn } = require("node:child_process")
  const child = spawn(process.argv[1], process.argv.slice(2), { stdio: "ignore", detached: true })
  process.stdout.write(String(child.pid))
  child.unref()
`)}
const orphan = spawn(process.execPath, ["-e", between, ...forever], { cwd: dir, stdio: ["ignore", "pipe", "ignore"] })
const elsewhere = spawn(forever[0], forever.slice(1), { stdio: "ignore" })
closeBeforeCleanup(() => new Promise((resolve) => setTimeout(() => {
  process.stdout.write("asked\\n")
  resolve()
}, 200)), ${promptsFirst})
closeBeforeCleanup(() => Promise.reject(new Error("deaf")), ${promptsFirst})
onInterruption(() => process.stdout.write("first\\n"))
onInterruption(() => process.stdout.write("second\\n"))
const isDown = onInterruption(() => process.stdout.write("never\\n"))
isDown()
onInterruption(() => { throw new Error("busy") })
orphan.stdout.on("data", (pid) => process.stdout.write(JSON.stringify({ dir, pids: [Number(pid), elsewhere.pid] }) + "\\n"))
setInterval(() => process.stdout.write(""), 1000)
`

it.each([
  ["SIGINT", 130, "looks for what it started", false],
  ["SIGTERM", 143, "looks for what it started", false],
  ["SIGHUP", 129, "looks for what it started", false],
  ["SIGINT", 130, "asks it to end before", true],
] as const)(
  "a program that receives %s (%d) and %s releases all its resources in reverse order",
  async (signal, code, _, promptsFirst) => {
    const child = spawn(process.execPath, ["--input-type=module", "-e", program(promptsFirst)], {
      stdio: ["ignore", "pipe", "pipe"],
    })
    let [output, complained] = ["", ""]
    child.stdout.on("data", (chunk: Buffer) => {
      output += chunk.toString()
    })
    child.stderr.on("data", (chunk: Buffer) => {
      complained += chunk.toString()
    })
    const ended = new Promise<number | null>((resolve) => child.once("exit", resolve))
    const { dir, pids } = await until("its processes", async () => {
      const line = output.split("\n")[0] ?? ""
      return line === "" ? undefined : (JSON.parse(line) as { dir: string; pids: readonly number[] })
    })
    expect([existsSync(dir), ...pids.map(lives)]).toEqual([true, true, true])
    child.kill(signal)
    expect(await ended).toBe(code)
    await until("its last line", async () => output.endsWith("first\n"))
    expect(output.trim().split("\n").slice(1)).toEqual([
      ...(promptsFirst ? ["asked"] : []),
      "second",
      "first",
    ])
    expect(complained.trim().split("\n")).toEqual([
      "interrupted: removing everything that was started",
      ...(promptsFirst ? ["cleanup failed: deaf"] : []),
      "cleanup failed: busy",
    ])
    expect([existsSync(dir), ...pids.map(lives)]).toEqual([false, false, false])
  },
)

it("a program cleans up when its output pipe closes, even if it is not writing", async () => {
  const child = spawn(process.execPath, ["--input-type=module", "-e", program(false)], {
    stdio: ["ignore", "pipe", "ignore"],
  })
  const ended = new Promise<number | null>((resolve) => child.once("exit", resolve))
  const output = await new Promise<string>((resolve) =>
    child.stdout.once("data", (chunk) => resolve(String(chunk))),
  )
  const { dir, pids } = JSON.parse(output) as { dir: string; pids: readonly number[] }
  child.stdout.destroy()
  expect(await ended).toBe(129)
  expect([existsSync(dir), ...pids.map(lives)]).toEqual([false, false, false])
})

/** A zombie, which has ended but was not waited for, still has a pid. */
const lives = (pid: number): boolean => {
  try {
    return !/^State:\s+[ZX]/m.test(readFileSync(`/proc/${pid}/status`, "utf8"))
  } catch {
    return false
  }
}
