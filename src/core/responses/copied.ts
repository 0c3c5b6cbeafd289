import { decoded } from "./repeatable.ts"

/** A user's request that was copied to the candidate, without the fields that identify the user. */
export type MirroredRequest = {
  /** Milliseconds since 1970, by the router's clock. */
  readonly at: number
  /** GET or HEAD. */
  readonly method: string
  readonly target: string
  /** Lower-case names. */
  readonly headers: Readonly<Record<string, string>>
}

/** Whether one of the patterns matches the whole path: `*` is any text, and case is ignored. */
export function isDenied(patterns: readonly string[], target: string): boolean {
  if (patterns.length === 0) return false
  const path = target.replace(/[?#].*$/s, "")
  const readings = path.includes("%") ? [path, decoded(path)] : [path]
  // A path that cannot be decoded is denied.
  return readings.some((one) => one === undefined || patterns.some((pattern) => asRegExp(pattern).test(one)))
}

const asRegExp = (pattern: string): RegExp =>
  new RegExp(
    `^${pattern
      .split(/\*+/)
      .map((text) => text.replaceAll(/[.+?^${}()|[\]\\]/g, "\\$&"))
      .join(".*")}$`,
    "is",
  )
