import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { afterEach, beforeEach, describe, expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { GitStarter } from "./git-starter.ts"

const run = (args: readonly string[], signal = new AbortController().signal, limit = 1_000_000) => ({
  args,
  timeoutMs: 20_000,
  limit,
  signal,
})
const version = run(["--version"])
/** A git command that runs until it is stopped; its child process writes its pid to `there`. */
const forEver = (signal: AbortSignal, there = "/dev/null") =>
  run(["-c", `alias.wait=!echo $$ > ${there}; exec sleep 1000`, "wait"], signal)

function kill({ pid }: GitStarter, signal: NodeJS.Signals = "SIGKILL"): number | undefined {
  // Pid 0 would stand for our own process group.
  if (pid) process.kill(pid, signal)
  return pid
}

const lives = (pid: number): boolean => {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

describe("a process that has grown", () => {
  let starter: GitStarter
  let folder: string
  beforeEach(() => {
    starter = new GitStarter(0, 30_000)
    folder = testFolder()
  })
  afterEach(() => {
    kill(starter)
  })

  /** A pending run, with the pid of git's child process. */
  async function underWay(
    signal: AbortSignal,
  ): Promise<{ readonly pending: Promise<unknown>; readonly pid: number }> {
    const there = join(folder, "pid")
    const pending = starter.run(forEver(signal, there))
    pending.catch(() => undefined)
    const pid = (): number => (existsSync(there) ? Number(readFileSync(there, "utf8")) : 0)
    await expect.poll(pid, { timeout: 30_000 }).toBeGreaterThan(0)
    // Git can start before the helper has reported it. Messages are ordered, so a second run awaits the report.
    await starter.run(version)
    return { pending, pid: pid() }
  }

  it("runs git through a helper process and returns its output and exit code", async () => {
    const { code, out } = await starter.run(version)
    expect([code, Buffer.isBuffer(out) && out.toString()]).toEqual([0, expect.stringMatching(/^git version/)])
    const first = starter.pid
    const wrong = await starter.run(run(["--git-dir", "/nowhere", "log"]))
    expect([wrong.code, wrong.said]).toEqual([128, expect.stringContaining("not a git repository")])
    expect(starter.pid).toBe(first)
    await expect(starter.run(run(["help", "-a"], version.signal, 10))).rejects.toThrow(
      "its output exceeded 10 bytes",
    )
  })

  it("kills git on cancellation", async () => {
    await starter.run(version)
    const stop = new AbortController()
    const pending = starter.run(forEver(stop.signal))
    setTimeout(() => stop.abort(), 200)
    await expect(pending).rejects.toThrow("the operation was cancelled")
  })

  it.each(["SIGINT", "SIGTERM", "SIGHUP"] as const)(
    "keeps git running after a %s to the process group",
    async (signal) => {
      const stop = new AbortController()
      const { pending, pid } = await underWay(stop.signal)
      kill(starter, signal)
      stop.abort()
      await expect(pending).rejects.toThrow("the operation was cancelled")
      await expect.poll(() => lives(pid), { timeout: 30_000 }).toBe(false)
    },
  )

  it("kills git without retrying when the helper dies", async () => {
    const { pending, pid } = await underWay(version.signal)
    kill(starter)
    await expect(pending).rejects.toThrow("its parent process exited")
    await expect.poll(() => lives(pid), { timeout: 30_000 }).toBe(false)
    expect((await starter.run(version)).code).toBe(0)
  })

  it("stops waiting for an unresponsive helper on cancellation or timeout", async () => {
    starter = new GitStarter(0, 500)
    const stop = new AbortController()
    const { pending, pid } = await underWay(stop.signal)
    const first = kill(starter, "SIGSTOP")
    stop.abort()
    await expect(pending).rejects.toThrow("its parent process exited")
    await expect.poll(() => lives(pid), { timeout: 30_000 }).toBe(false)
    await starter.run(version)
    expect(starter.pid).not.toBe(first)
    kill(starter, "SIGSTOP")
    // The run had not started there, so it can start here.
    expect((await starter.run({ ...version, timeoutMs: 2_000 })).code).toBe(0)
  })

  it("runs git directly if the helper is gone, and starts a new helper next time", async () => {
    await starter.run(version)
    const first = kill(starter)
    expect(first).toBeGreaterThan(0)
    const responses = await Promise.all([starter.run(version), starter.run(version)])
    expect(responses.map(({ code }) => code)).toEqual([0, 0])
    await expect.poll(() => starter.pid, { timeout: 30_000 }).not.toBe(first)
    expect((await starter.run(version)).code).toBe(0)
    expect([undefined, first]).not.toContain(starter.pid)
  })
})

it("a small process starts git itself", async () => {
  const starter = new GitStarter(Number.POSITIVE_INFINITY)
  expect((await starter.run(version)).code).toBe(0)
  expect(starter.pid).toBeUndefined()
})
