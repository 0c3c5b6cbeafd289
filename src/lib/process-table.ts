import { readdirSync, readFileSync } from "node:fs"

/** The pids of all processes on this machine. Empty without /proc. */
export function pids(): readonly number[] {
  try {
    return readdirSync("/proc").flatMap((name) => (/^\d+$/.test(name) ? [Number(name)] : []))
  } catch {
    return []
  }
}

export function statOf(pid: number): readonly string[] | undefined {
  const stat = textOf(pid)
  return stat === undefined ? undefined : fieldsOf(stat)
}

export function textOf(pid: number, file = "stat"): string | undefined {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8")
  } catch {
    return undefined
  }
}

/**
 * The second field is the command in parentheses, which may contain anything; the others follow the last ")".
 */
export const fieldsOf = (stat: string): readonly string[] => stat.slice(stat.lastIndexOf(")") + 2).split(" ")

export const isDead = (fields: readonly string[]): boolean => fields[0] === "Z" || fields[0] === "X"
