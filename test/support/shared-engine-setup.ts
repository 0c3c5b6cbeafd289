import { chmodSync, mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { closeSharedEngines } from "./shared-engine.ts"

/** Gives a plain Vitest run a folder for its container engines, unless the test runner has provided one. */
export default function setup(): (() => void) | undefined {
  if (process.env.IMMUNITY_TEST_ENGINES) return undefined
  const folder = mkdtempSync(join(tmpdir(), "immunity-engines-"))
  // Some tests reach an engine's socket as another user.
  chmodSync(folder, 0o755)
  process.env.IMMUNITY_TEST_ENGINES = folder
  const close = (): void => {
    process.off("exit", close)
    delete process.env.IMMUNITY_TEST_ENGINES
    closeSharedEngines(folder)
  }
  // On a signal, Vitest exits without a teardown.
  process.on("exit", close)
  return close
}
