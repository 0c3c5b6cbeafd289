import { spawnSync } from "node:child_process"
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from "node:fs"
import { connect } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { pids } from "../../lib/process-table.ts"
import { blockFor, kill, onInterruption } from "./on-interruption.ts"

/** Remains of a closed demo: processes of its folder, its ports, the folder itself. */
export async function leftovers(dir: string, ports: readonly number[]): Promise<readonly string[]> {
  const open = await Promise.all(ports.map(async (port) => ((await staysOpen(port)) ? [`port ${port}`] : [])))
  return [...processesOf(dir).map(({ name }) => name), ...open.flat(), ...(existsSync(dir) ? [dir] : [])]
}

/** Processes that were started in a folder, or with its path in their command line. */
export function processesOf(dir: string): readonly { readonly pid: number; readonly name: string }[] {
  return pids()
    .filter((pid) => pid !== process.pid)
    .flatMap((pid) => {
      const command = read(() => readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " "))
      const folder = read(() => readlinkSync(`/proc/${pid}/cwd`))
      return command.includes(dir) || folder.startsWith(dir)
        ? [{ pid, name: `process ${pid}: ${command.trim()}` }]
        : []
    })
}

/** A temporary folder that is removed on an interruption, with all processes started for it. */
export function temporaryFolder(name: string): string {
  const dir = mkdtempSync(join(tmpdir(), `${name}-`))
  onInterruption(
    () => removeFolder(dir),
    () => existsSync(dir),
  )
  return dir
}

/** Kills the processes of a folder, unmounts and removes it, synchronously. */
export function removeFolder(dir: string): void {
  for (let tries = 0; existsSync(dir) && tries < 40; tries++) {
    // A supervisor restarts its processes, so all are killed together, and the search is repeated.
    for (const { pid } of processesOf(dir)) kill(pid)
    if (tries > 0) blockFor(50)
    if (processesOf(dir).length > 0) continue
    for (const mount of mountsBelow(dir)) spawnSync("umount", ["-l", mount], { stdio: "ignore" })
    try {
      if (process.getuid?.() !== 0) makeWritable(dir)
      rmSync(dir, { recursive: true, force: true })
    } catch {
      // The folder may be busy: the cleanup after a container creates folders again.
    }
  }
}

function mountsBelow(dir: string): readonly string[] {
  const mounts = read(() => readFileSync("/proc/mounts", "utf8"))
  const below = mounts.split("\n").flatMap((line) => line.split(" ")[1] ?? [])
  return below
    .filter((mount) => mount.startsWith(`${dir}/`))
    .sort()
    .reverse()
}

function read(get: () => string): string {
  try {
    return get()
  } catch {
    return ""
  }
}

/** An ending process disappears from /proc shortly before its sockets, so only ports that stay open count. */
async function staysOpen(port: number): Promise<boolean> {
  for (let tries = 0; tries < 30; tries++) {
    if (!(await listens(port))) return false
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
  return true
}

const listens = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect({ port, host: "127.0.0.1" })
    socket.once("connect", () => {
      socket.destroy()
      resolve(true)
    })
    socket.once("error", () => resolve(false))
  })

/** Artifacts are read-only folders and must be writable to be removed. */
export function makeWritable(dir: string): void {
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    if (!entry.isDirectory()) continue
    const path = join(dir, entry.name)
    chmodSync(path, 0o700)
    makeWritable(path)
  }
}
