import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { beforeEach, describe, expect, it } from "vitest"
import type { Digest } from "../../../core/model/ids.ts"
import { testFolder } from "../../../testing/folders.ts"
import { until } from "../../../testing/wait.ts"
import { specOf } from "../../../tools/driver-check/compute-world.ts"
import { systemClock } from "../../clock/system.ts"
import { callDriver, type Driver } from "./driver-call.ts"
import { scriptCompute } from "./script.ts"

const signal = () => AbortSignal.timeout(60_000)

describe("a driver is an executable that may be anything", () => {
  let dir: string

  beforeEach(() => {
    dir = testFolder()
    mkdirSync(join(dir, "driver"))
  })

  const driver = (script: string, patienceMs = 20_000): Driver => {
    const file = join(dir, "driver.sh")
    writeFileSync(file, `#!/bin/sh\n${script}\n`, { mode: 0o755 })
    return { file, dir: join(dir, "driver"), path: "/usr/bin:/bin", patienceMs }
  }
  const list = (script: string, patienceMs?: number) =>
    callDriver(driver(script, patienceMs), "list", {}, signal())

  it("gets its verb, its document and an environment of four variables, and nothing else", async () => {
    process.env.IMMUNITY_SECRET_OF_THE_AGENT = "do not tell"
    await list(`cat >asked; env >env; echo "$@" >verb; echo '{"version":1,"instances":[]}'`)
    delete process.env.IMMUNITY_SECRET_OF_THE_AGENT
    const read = (name: string) => readFileSync(join(dir, "driver", name), "utf8").trim()
    expect([read("verb"), JSON.parse(read("asked"))]).toEqual(["list", { version: 1 }])
    const names = read("env")
      .split("\n")
      .map((line) => line.split("=")[0])
    // Variables that a shell sets itself.
    const own = new Set(["PWD", "OLDPWD", "SHLVL", "_"])
    expect(names.filter((name) => !own.has(name ?? "")).sort()).toEqual([
      "HOME",
      "IMMUNITY_DRIVER_DIR",
      "LANG",
      "PATH",
    ])
  })

  it("that hangs is killed with its children and reported as timed out", async () => {
    const script = "sleep 600 & echo $! >pid; cat >/dev/null; sleep 600"
    await expect(list(script, 1_000)).rejects.toThrow(/was killed during `list`: timed out after 1s/)
    const pid = Number(readFileSync(join(dir, "driver", "pid"), "utf8"))
    await until("its child to be gone", async () => {
      const stat = `/proc/${pid}/stat`
      return !existsSync(stat) || /\) Z /.test(readFileSync(stat, "utf8"))
    })
  })

  it("does not wait for child processes that keep its output open", async () => {
    const response = await list(`sleep 600 & echo $! >pid; echo '{"version":1,"instances":[]}'`)
    process.kill(Number(readFileSync(join(dir, "driver", "pid"), "utf8")), "SIGKILL")
    expect(response.instances).toEqual([])
  })

  it("is killed when the caller cancels", async () => {
    const leaving = new AbortController()
    const pending = callDriver(driver("sleep 600"), "list", {}, leaving.signal)
    leaving.abort()
    await expect(pending).rejects.toThrow("the operation was cancelled")
  })

  it("is not called for specs with data folders or pod fields", async () => {
    const compute = scriptCompute({
      dir,
      driver: driver(`touch asked; echo '{"version":1}'`),
      clock: systemClock,
      artifactAt: async () => dir,
    })
    const keeping = specOf("papi-prod-1", `sha256:${"d".repeat(64)}`, { data: ["data"] })
    const by = { app: "papi", epoch: 1, generation: 1 }
    await expect(compute.start(keeping, by, signal())).rejects.toThrow(
      "run.data: data is not supported with --compute script",
    )
    const asPod = specOf("papi-prod-1", `sha256:${"d".repeat(64)}`, { pod: { volumes: [] } })
    await expect(compute.start(asPod, by, signal())).rejects.toThrow("run.pod: volumes requires Kubernetes")
    expect(existsSync(join(dir, "driver", "asked"))).toBe(false)
  })

  it.each([
    ["fails", "echo cannot reach the platform >&2; exit 4", /exit code 4; stderr: cannot reach the platform/],
    ["says nothing", "exit 0", /invalid JSON: nothing/],
    ["chats", "echo hello", /invalid JSON: "hello\\n"/],
    ["floods", "yes", /it wrote more than 4 MB/],
    [
      "invents states",
      `echo '{"version":1,"instances":[{"id":"a","state":"fine","startedAt":"2026-01-01T00:00:00Z"}]}'`,
      /invalid response to `\w+`: \/instances\/0\/state/,
    ],
    ["speaks of itself", `echo '{"version":2,"instances":[]}'`, /invalid response to `\w+`: \/version/],
    [
      "refuses in its own words",
      `echo '{"version":1,"refused":"the quota of the region is used up","code":"no-capacity"}'; exit 1`,
      /refused `list`: the quota of the region is used up/,
    ],
  ])("that %s is reported", async (_, script, message) => {
    await expect(list(script)).rejects.toThrow(message)
  })

  it("whose list call fails falls back to the last result, so rollback is not blocked", async () => {
    const running = `{"id":"papi-prod-1","state":"running","address":"127.0.0.1:1","startedAt":"2026-01-01T00:00:00Z"}`
    const compute = scriptCompute({
      dir,
      driver: driver(
        `test -e broken && exit 1; case $1 in list) echo '{"version":1,"instances":[${running}]}';; *) echo '{"version":1,"logs":{}}';; esac`,
      ),
      clock: systemClock,
      artifactAt: async () => dir,
    })
    expect((await compute.list(signal())).map(({ state }) => state)).toEqual(["running"])
    writeFileSync(join(dir, "driver", "broken"), "")
    // A change invalidates the shared result, even when it fails.
    await expect(compute.stop("papi-prod-1", 0, signal())).rejects.toThrow("exit code 1")
    expect((await compute.list(signal())).map(({ state }) => state)).toEqual(["running"])
  })

  it("is never run more than four times at one moment to change something", async () => {
    const compute = scriptCompute({
      dir,
      driver: driver(
        `mkdir -p now; touch now/$$; ls now | wc -l >>seen; sleep 0.2; rm now/$$; echo '{"version":1}'`,
      ),
      clock: systemClock,
      artifactAt: async () => dir,
    })
    const spec = (number: number) => ({
      id: `papi-prod-${number}`,
      server: "local",
      region: "prod",
      release: "c".repeat(40),
      digest: `sha256:${"1".repeat(64)}` as Digest,
      run: {
        start: "true",
        health: { path: "/", every: 100, timeout: 1_000, healthy: 1, unhealthy: 3 },
        drain: 1_000,
        env: {},
        keep: 1,
      },
    })
    const by = { app: "papi", epoch: 1, generation: 1 }
    await Promise.all(Array.from({ length: 10 }, (_, number) => compute.start(spec(number), by, signal())))
    const seen = readFileSync(join(dir, "driver", "seen"), "utf8")
      .trim()
      .split("\n")
      .map(Number)
    expect(seen).toHaveLength(10)
    expect(Math.max(...seen)).toBeLessThanOrEqual(4)
  })
})
