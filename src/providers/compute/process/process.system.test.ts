import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { afterEach, beforeEach, describe, expect, it } from "vitest"
import { artifactFolder, discard } from "../../../agent/artifacts/artifacts.ts"
import type { Digest } from "../../../core/model/ids.ts"
import type { Compute, RunningInstance } from "../../../ports/compute.ts"
import { until } from "../../../testing/wait.ts"
import { specOf } from "../../../tools/driver-check/compute-world.ts"
import { systemClock } from "../../clock/system.ts"
import { processCompute } from "./process.ts"

const signal = AbortSignal.timeout(600_000)
const by = { app: "papi", epoch: 1, generation: 1 }
const server = `
const http = require("http")
process.on("SIGTERM", () => { console.log("leaving"); process.exit(0) })
http.createServer((q, a) => {
  a.setHeader("x-home", process.env.HOME)
  if (q.url === "/crash") process.exit(7)
  if (q.url === "/who") return a.end(JSON.stringify({ uid: process.getuid(), pid: process.pid, env: process.env }))
  if (q.url === "/write") {
    let failed
    try { require("fs").writeFileSync("papi.json", "{}") } catch (error) { failed = error.code }
    return a.end(String(failed))
  }
  if (q.url.startsWith("/note/")) {
    const fs = require("fs")
    try { fs.appendFileSync("data/notes.txt", q.url.slice(6) + " ") } catch (error) { return a.end(error.code) }
    return a.end(fs.readFileSync("data/notes.txt", "utf8"))
  }
  if (q.url === "/fork") {
    const child = require("child_process").spawn("sleep", ["600"], { detached: true, stdio: "ignore" })
    child.unref()
    return a.end(String(child.pid))
  }
  a.end("well")
}).listen(process.env.PORT, "127.0.0.1")
`

describe("instances as processes", () => {
  let dir: string
  let digest: Digest
  let compute: Compute

  const open = () =>
    processCompute({
      dir: join(dir, "agent"),
      artifacts: artifactFolder(join(dir, "artifacts")),
      clock: systemClock,
      path: `${dirname(process.execPath)}:/usr/bin:/bin`,
    })

  beforeEach(async () => {
    dir = mkdtempSync(join(tmpdir(), "immunity-compute-"))
    chmodSync(dir, 0o711)
    const tree = join(dir, "tree")
    mkdirSync(tree)
    writeFileSync(join(tree, "server.js"), server)
    writeFileSync(join(tree, "papi.json"), '{"flaw":"none"}')
    digest = (await artifactFolder(join(dir, "artifacts")).add(tree)).digest
    compute = open()
  })

  afterEach(async () => {
    for (const { id } of await compute.list(signal)) {
      await compute.stop(id, 0, signal)
      await compute.forget(id)
    }
    await discard(dir)
  })

  const spec = (id: string, start = "node server.js") =>
    specOf(id, digest, { start, env: { GREETING: "hello" } })

  const inspect = async (id: string): Promise<RunningInstance> => {
    const found = (await compute.list(signal)).find((running) => running.id === id)
    if (!found) throw new Error(`${id} is not there`)
    return found
  }

  const send = async (id: string, path: string): Promise<string> => {
    const { address } = await inspect(id)
    return until(`${id} to answer ${path}`, () =>
      fetch(`http://${address}${path}`).then(
        // Another program may have taken the free port first.
        (response) => (response.headers.get("x-home")?.startsWith(dir) ? response.text() : undefined),
        () => undefined,
      ),
    )
  }

  const ended = (id: string) =>
    until(`${id} to end`, async () => ((await inspect(id)).state === "ended" ? inspect(id) : undefined))

  it("keeps what is written into a data folder, for every instance of its region and the release after it", async () => {
    const keeping = (id: string, data?: readonly string[]) =>
      specOf(id, digest, { start: "node server.js", ...(data ? { data } : {}) })
    await compute.start(keeping("prod-1", ["data"]), by, signal)
    await compute.start(keeping("prod-2", ["data"]), by, signal)
    expect(await send("prod-1", "/note/one")).toBe("one ")
    expect(await send("prod-2", "/note/two")).toBe("one two ")
    await compute.stop("prod-1", 0, signal)
    await compute.forget("prod-1")
    compute = open()
    await compute.start(keeping("prod-3", ["data"]), by, signal)
    expect(await send("prod-3", "/note/three")).toBe("one two three ")
    expect((await inspect("prod-3")).differences).toEqual([])
    await compute.start(keeping("prod-4"), by, signal)
    expect(await send("prod-4", "/note/four")).toBe("ENOENT")
  })

  it.runIf(process.getuid?.() === 0)(
    "runs as a separate user under root, unable to modify its artifact or see other instances",
    async () => {
      await compute.start(spec("prod-1"), by, signal)
      await compute.start(spec("prod-2"), by, signal)
      const one = JSON.parse(await send("prod-1", "/who"))
      const two = JSON.parse(await send("prod-2", "/who"))
      expect(one.uid).not.toBe(0)
      expect(one.uid).not.toBe(two.uid)
      expect(await send("prod-1", "/write")).toBe("EACCES")
      const home = statSync(join(dir, "agent", "run", "prod-1"))
      expect([home.uid, home.gid, home.mode & 0o777]).toEqual([0, one.uid, 0o710])
    },
  )

  it("a process that ignores the signal is killed after the grace, with its children", async () => {
    await compute.start(
      spec("prod-1", `trap "" TERM; (trap "" TERM; while :; do sleep 1; done) & while :; do sleep 1; done`),
      by,
      signal,
    )
    await compute.stop("prod-1", 200, signal)
    expect((await inspect("prod-1")).state).toBe("ended")
    expect(processesIn(join(dir, "agent", "run", "prod-1"))).toEqual([])
  })

  it("waits for a worker whose environment no longer identifies it, then kills it and its detached child", async () => {
    const worker = `const { pid } = child_process.spawn("sleep", ["600"], { detached: true });
      process.on("SIGTERM", () => console.log("draining")); console.log(process.pid, pid)`
    const log = (): string => readFileSync(join(dir, "agent", "logs", "prod-1.log"), "utf8")
    // Setting a process title erases the environment in the same way.
    await compute.start(spec("prod-1", `env -u HOME node -e '${worker}'; true`), by, signal)
    const pids = (await until("the worker", async () => log() || undefined)).split(" ").map(Number)
    const grace = new AbortController()
    const stopped = compute.stop("prod-1", 600_000, grace.signal)
    await until("the signal", async () => log().includes("draining"))
    expect([(await inspect("prod-1")).state, ...pids.map(lives)]).toEqual(["running", true, true])
    grace.abort()
    await stopped
    expect(pids.map(lives)).toEqual([false, false])
  })

  it("reports a crash with its exit code and kills leftover daemons", async () => {
    await compute.start(spec("prod-1"), by, signal)
    const daemon = Number(await send("prod-1", "/fork"))
    await fetch(`http://${(await inspect("prod-1")).address}/crash`).catch(() => undefined)
    expect((await ended("prod-1")).exit).toMatchObject({ code: 7, because: "exited with code 7" })
    await until("the daemon to be gone", async () => !lives(daemon))
  })

  it("treats a missing command as a crash and logs the shell's error", async () => {
    await compute.start(spec("prod-1", "no-such-command"), by, signal)
    expect((await ended("prod-1")).exit?.code).toBe(127)
    expect(readFileSync(join(dir, "agent", "logs", "prod-1.log"), "utf8")).toContain("not found")
  })

  it("an instance that needs a pod is not started", async () => {
    const asPod = specOf("prod-1", digest, { pod: { hostAliases: [] } })
    await expect(compute.start(asPod, by, signal)).rejects.toThrow("run.pod: hostAliases requires Kubernetes")
    expect(await compute.list(signal)).toEqual([])
  })

  it("neither reports nor kills a process that reused an instance's PID", async () => {
    await compute.start(spec("prod-1"), by, signal)
    await send("prod-1", "/")
    const file = join(dir, "agent", "run", "prod-1", "instance.json")
    const record = JSON.parse(readFileSync(file, "utf8"))
    await compute.stop("prod-1", 0, signal)
    // After a restart of the machine, another process may have the instance's pid; here it is our own.
    writeFileSync(file, JSON.stringify({ ...record, pid: process.pid, exit: undefined }))
    compute = open()
    expect((await inspect("prod-1")).state).toBe("ended")
    await compute.stop("prod-1", 0, signal)
    expect(lives(process.pid)).toBe(true)
  })

  it("reports an instance that a reboot has ended as lost, and not as crashed", async () => {
    await compute.start(spec("prod-1"), by, signal)
    const file = join(dir, "agent", "run", "prod-1", "instance.json")
    const record = JSON.parse(readFileSync(file, "utf8"))
    await compute.stop("prod-1", 0, signal)
    writeFileSync(file, JSON.stringify({ ...record, scope: "an earlier boot", exit: undefined }))
    compute = open()
    expect((await inspect("prod-1")).exit).toMatchObject({ lost: true })
  })

  it("an interrupted, unrecorded start leaves no folder or process", async () => {
    const home = join(dir, "agent", "run", "prod-9")
    mkdirSync(join(home, "tmp"), { recursive: true })
    compute = open()
    expect(await compute.list(signal)).toEqual([])
    expect(readdirSync(join(dir, "agent", "run"))).toEqual([])
  })

  it("reports files changed, added or removed on a running instance", async () => {
    await compute.start(spec("prod-1"), by, signal)
    expect((await inspect("prod-1")).differences).toEqual([])
    const app = join(dir, "agent", "run", "prod-1", "app")
    chmodSync(app, 0o755)
    chmodSync(join(app, "papi.json"), 0o644)
    writeFileSync(join(app, "papi.json"), '{"flaw":"some"}')
    writeFileSync(join(app, "debug.js"), "")
    const differences = await until("the difference", async () => {
      const found = (await inspect("prod-1")).differences
      return found.length === 2 ? found : undefined
    })
    expect([...differences].sort((a, b) => a.path.localeCompare(b.path))).toEqual([
      { path: "debug.js", what: "added" },
      { path: "papi.json", what: "changed" },
    ])
  })

  it("includes child processes in memory usage", async () => {
    const hog = `node -e "const b = Buffer.alloc(150e6, 1); setInterval(() => b.length, 1000)"`
    await compute.start(spec("prod-1", `${hog} & wait`), by, signal)
    await until("the memory", async () => ((await inspect("prod-1")).memory ?? 0) > 150e6)
  })

  it("forgotten means gone: folder, processes, record; only its log is kept", async () => {
    await compute.start(spec("prod-1"), by, signal)
    await send("prod-1", "/")
    await compute.stop("prod-1", 1_000, signal)
    await compute.forget("prod-1")
    expect(await compute.list(signal)).toEqual([])
    expect(readdirSync(join(dir, "agent", "run"))).toEqual([])
    expect(readdirSync(join(dir, "agent", "logs"))).toEqual(["prod-1.log"])
  })
})

const lives = (pid: number): boolean => {
  try {
    return !/^\d+ \(.*\) Z/.test(readFileSync(`/proc/${pid}/stat`, "utf8"))
  } catch {
    return false
  }
}

const processesIn = (home: string): readonly string[] =>
  readdirSync("/proc").filter((pid) => {
    try {
      return (
        /^\d+$/.test(pid) && lives(Number(pid)) && readFileSync(`/proc/${pid}/environ`, "utf8").includes(home)
      )
    } catch {
      return false
    }
  })
