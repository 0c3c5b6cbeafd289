import { statSync } from "node:fs"
import { dirname } from "node:path"

/** The parts of a path, from the root on, that other users cannot enter or run. */
export function closedAbove(path: string): readonly string[] {
  const above = dirname(path) === path ? [] : closedAbove(dirname(path))
  return statSync(path).mode & 0o001 ? above : [...above, path]
}
