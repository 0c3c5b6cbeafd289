import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { extname, join } from "node:path"
import { text } from "node:stream/consumers"
import { closeBeforeCleanup } from "../../demo/on-interruption.ts"
import type { Observation, RunRequest } from "./observation.ts"

const loopbackOnly = [
  "--net",
  "sh",
  "-c",
  'PATH=$PATH:/usr/sbin:/sbin ip link set lo up && exec "$@"',
  "immunity",
]

const prefix: readonly string[] =
  process.getuid?.() === 0
    ? ["unshare", ...loopbackOnly]
    : [
        ...["unshare", "--user", "--map-root-user", ...loopbackOnly],
        ...["unshare", "--user", `--map-user=${process.getuid?.()}`, `--map-group=${process.getgid?.()}`],
      ]

/** Whether this machine lets the application run with a loopback interface of its own and no other network. */
export function canIsolate(): boolean {
  const [file = "", ...args] = [...prefix, "true"]
  return spawnSync(file, args, { stdio: "ignore", timeout: 10_000 }).status === 0
}

/** Observes a run in a child process, which removes its instances if this process dies. */
export async function observeInChild(request: RunRequest, isIsolated: boolean): Promise<Observation> {
  const main = join(import.meta.dirname, `observer-main${extname(import.meta.filename)}`)
  const [file = "", ...args] = [...(isIsolated ? prefix : []), process.execPath, "--no-warnings", main]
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
