import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { existsSync } from "node:fs"
import { extname, join } from "node:path"
import { text } from "node:stream/consumers"
import { processSandbox } from "../../../agent/confine.ts"
import { coverSockets } from "../../../agent/cover-sockets.ts"
import type { Sandbox } from "../../../ports/sandbox.ts"
import { closeBeforeCleanup } from "../../demo/on-interruption.ts"
import { hostSockets } from "./host-sockets.ts"
import type { Observation, RunRequest } from "./observation.ts"

const withLoopback = ["sh", "-c", 'PATH=$PATH:/usr/sbin:/sbin ip link set lo up && exec "$@"', "immunity"]

function prefix(): readonly string[] {
  const isolated = ["--net", "--mount", ...withLoopback, ...coverSockets(hostSockets())]
  return process.getuid?.() === 0
    ? ["unshare", ...isolated]
    : [
        ...["unshare", "--user", "--map-root-user", ...isolated],
        ...["unshare", "--user", `--map-user=${process.getuid?.()}`, `--map-group=${process.getgid?.()}`],
      ]
}

/** Whether this machine lets a process run with only its own loopback interface and its own Unix sockets. */
export function canIsolate(): boolean {
  if (!existsSync("/proc/net/unix")) return false
  const [file = "", ...args] = [...prefix(), "true"]
  return spawnSync(file, args, { stdio: "ignore", timeout: 30_000 }).status === 0
}

/** For builds, which need the network for their packages, but no database of this machine. */
export const withoutHostSockets: Sandbox = {
  run: (spec, log, signal) => processSandbox.run({ ...spec, coveredSockets: hostSockets() }, log, signal),
}

/** Observes a run in a child process, which removes its instances if this process dies. */
export async function observeInChild(request: RunRequest): Promise<Observation> {
  const main = join(import.meta.dirname, `observer-main${extname(import.meta.filename)}`)
  const [file = "", ...args] = [
    ...(request.isOffline && request.engine === undefined ? prefix() : []),
    process.execPath,
    "--no-warnings",
    main,
  ]
  const child = spawn(file, args, { cwd: "/", detached: true, stdio: ["pipe", "pipe", "inherit"] })
  const exited = once(child, "exit")
  child.stdin.on("error", () => undefined).write(`${JSON.stringify(request)}\n`)
  let isInterrupted = false
  closeBeforeCleanup(() => {
    isInterrupted = true
    child.stdin.end()
    return exited
  }, true)
  const [output, [code]] = await Promise.all([text(child.stdout), exited])
  // The handler of the interruption ends this process.
  if (isInterrupted) await new Promise(() => undefined)
  if (code !== 0)
    throw new Error(`the observer ended with ${code === null ? "a signal" : `exit code ${code}`}`)
  return JSON.parse(output) as Observation
}
