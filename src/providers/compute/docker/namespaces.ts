import { readdirSync, readFileSync, readlinkSync } from "node:fs"
import type { ResidentProcess } from "../memory-meter.ts"
import { cpuSecondsOf } from "../proc.ts"

/** Its resident size excludes pages of files. */
export type Process = ResidentProcess & {
  readonly name: string
  readonly cpuSeconds: number
  /** The process does not descend from the container's first one: it entered from outside. */
  readonly entered: boolean
}

export type Namespaces = {
  /**
   * The processes of the container whose first process has this pid; empty when they are not visible here.
   */
  readonly of: (pid: number | undefined) => readonly Process[]
}

type ListedProcess = ResidentProcess & { readonly name: string; readonly parent: number }

/**
 * Groups all processes by pid namespace, from /proc and without an engine. Needs root and an engine on this
 * machine; otherwise all results are empty. Only what is asked for is read, at the first question.
 */
export function processesByNamespace(): Namespaces {
  let byNamespace: ReadonlyMap<string | undefined, readonly string[]> | undefined
  const listed = new Map<string, readonly ListedProcess[]>()
  const own = namespaceOf("self")
  const processesIn = (namespace: string): readonly ListedProcess[] => {
    byNamespace ??= Map.groupBy(pids(), namespaceOf)
    const found = listed.get(namespace) ?? byNamespace.get(namespace)?.flatMap((pid) => statusOf(pid) ?? [])
    listed.set(namespace, found ?? [])
    return found ?? []
  }
  return {
    of(first) {
      const namespace = first === undefined ? undefined : namespaceOf(String(first))
      const found = namespace === undefined || namespace === own ? [] : processesIn(namespace)
      const inside = new Set(found.map(({ pid }) => pid))
      return found.map(({ pid, parent, name, resident }) => ({
        pid,
        name,
        resident,
        cpuSeconds: cpuSecondsOf(pid),
        entered: pid !== first && !inside.has(parent),
      }))
    },
  }
}

const pids = (): readonly string[] => {
  try {
    return readdirSync("/proc").filter((name) => /^\d+$/.test(name))
  } catch {
    return []
  }
}

function namespaceOf(pid: string): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/ns/pid`)
  } catch {
    // The process has just exited, or cannot be read.
    return undefined
  }
}

function statusOf(pid: string): ListedProcess | undefined {
  let text: string
  try {
    text = readFileSync(`/proc/${pid}/status`, "utf8")
  } catch {
    return undefined
  }
  const field = (name: string): string => text.match(new RegExp(`^${name}:\\s*(.*)$`, "m"))?.[1] ?? ""
  if (/^[ZX]/.test(field("State"))) return undefined
  const kilobytes = (name: string) => Number.parseInt(field(name), 10) || 0
  return {
    pid: Number(pid),
    parent: Number(field("PPid")),
    // A process can choose its own name, so unusual characters are replaced.
    name: field("Name")
      .replace(/[^\w.:-]/g, "?")
      .slice(0, 40),
    resident: (kilobytes("RssAnon") + kilobytes("RssShmem")) * 1_024,
  }
}
