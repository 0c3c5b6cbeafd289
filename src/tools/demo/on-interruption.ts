import { closeSync, existsSync, constants as files, fstatSync, openSync } from "node:fs"
import { constants } from "node:os"
import { errorText } from "../../lib/error-text.ts"
import { pids } from "../../lib/process-table.ts"
import { type Living, livingAt } from "../../providers/compute/proc.ts"

type Resource = { readonly takeDown: () => void; readonly isUp: () => boolean }

/** Resources to take down, in the order of their creation. */
const all = new Set<Resource>()
/** Asynchronous closings that must finish before the resources are taken down. */
const first = new Set<() => Promise<unknown>>()
/** The longest wait for closings after an interruption, in milliseconds. */
const longestClose = 60_000
let listens = false
/** Milliseconds that child processes get to clean up after themselves. */
const grace = 2_000

/**
 * Registers a synchronous `takeDown` for an interruption (signal, closed terminal or pipe), newest first; the
 * result unregisters it. `isUp`: whether there is still something to take down.
 */
export function onInterruption(takeDown: () => void, isUp = () => true): () => void {
  const mine = { takeDown, isUp }
  all.add(mine)
  listen()
  return () => void all.delete(mine)
}

/**
 * An interruption waits for `close` if killing local processes is not enough: with remote instances, or
 * without /proc. A second interruption ends the wait.
 */
export function closeBeforeCleanup(close: () => Promise<unknown>, isElsewhere = false): void {
  if (!isElsewhere && existsSync("/proc/self/stat")) return
  first.add(close)
  listen()
}

function listen(): void {
  if (listens) return
  listens = true
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, end)
  // A closing terminal is reported several times: by the signal, and by each line that cannot be written.
  let isAlone = false
  const alone = (): void => {
    if (!isAlone) setImmediate(end, "SIGHUP")
    isAlone = true
  }
  process.on("SIGHUP", alone)
  for (const stream of [process.stdout, process.stderr]) stream.on("error", alone)
  setInterval(() => isRead(1) || alone(), 1_000).unref()
}

/** A missing reader is noticed only by writing to a pipe, or by opening it again. */
function isRead(descriptor: number): boolean {
  try {
    if (!fstatSync(descriptor).isFIFO()) return true
    closeSync(openSync(`/proc/self/fd/${descriptor}`, files.O_WRONLY | files.O_NONBLOCK))
    return true
  } catch (error) {
    return !(error instanceof Error && "code" in error && error.code === "ENXIO")
  }
}

type Signal = "SIGINT" | "SIGTERM" | "SIGHUP"

function end(signal: Signal): void {
  const up = [...all].filter(({ isUp }) => isUp())
  if (up.length > 0) process.stderr.write("interrupted: removing everything that was started\n")
  if (first.size === 0) return takeDown(signal, up)
  if (signal !== "SIGHUP") process.once(signal, end)
  const closed = [...first].map((close) => close().catch(complain))
  first.clear()
  const tooLong = new Promise((resolve) => setTimeout(resolve, longestClose))
  void Promise.race([Promise.all(closed), tooLong]).then(() =>
    takeDown(
      signal,
      up.filter(({ isUp }) => isUp()),
    ),
  )
}

function takeDown(signal: Signal, up: readonly Resource[]): never {
  const started = startedBy(process.pid)
  for (const { takeDown } of up.toReversed()) {
    try {
      takeDown()
    } catch (error) {
      complain(error)
    }
  }
  const lives = ({ pid, start }: Started) => livingAt(pid)?.start === start
  for (const { pid } of started.filter(lives)) kill(pid, "SIGTERM")
  for (let waited = 0; waited < grace && started.some(lives); waited += 50) blockFor(50)
  for (const { pid } of started.filter(lives)) kill(pid)
  process.exit(128 + constants.signals[signal])
}

const complain = (error: unknown): void => {
  process.stderr.write(`cleanup failed: ${errorText(error)}\n`)
}

/** A process that has already ended is no error. */
export function kill(pid: number, signal: NodeJS.Signals = "SIGKILL"): void {
  try {
    process.kill(pid, signal)
  } catch {
    // The process has already ended.
  }
}

/** Blocks the whole program. */
export function blockFor(forMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, forMs)
}

type Started = Living & { readonly pid: number }

/** The descendants of a process. */
function startedBy(pid: number): readonly Started[] {
  const all = pids().flatMap((each): readonly Started[] => {
    const living = livingAt(each)
    return living ? [{ pid: each, ...living }] : []
  })
  const children = (of: number): readonly Started[] =>
    all.filter(({ parent }) => parent === of).flatMap((child) => [child, ...children(child.pid)])
  return children(pid)
}
