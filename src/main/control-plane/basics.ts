import { openSync } from "node:fs"
import { join } from "node:path"
import type { Folders } from "../../installation/folders.ts"
import { exit } from "../../lib/exit.ts"
import type { Clock } from "../../ports/clock.ts"
import { systemClock } from "../../providers/clock/system.ts"
import { logTo } from "../../telemetry/log.ts"
import { failpoints } from "../failpoints.ts"
import type { ServeOptions } from "./options.ts"

/** The things that every part of a control plane needs. */
export type Basics = {
  readonly options: ServeOptions
  readonly folders: Folders
  readonly clock: Clock
  readonly log: ReturnType<typeof logTo>
  readonly logFile: string
  readonly failpoints: ReturnType<typeof failpoints>
  /** Each part defers its own teardown here. They run in reverse order, after a failed start as on a stop. */
  readonly teardown: AsyncDisposableStack
  /** Aborted before the teardown begins. */
  readonly stopping: AbortSignal
  /** Ends at once: the store failed or was changed, so no further decision could be trusted. */
  readonly exitWith: (error: Error) => void
}

export function basicsOf(
  options: ServeOptions,
  folders: Folders,
  teardown: AsyncDisposableStack,
  stopping: AbortSignal,
): Basics {
  const logFile = join(folders.root, "serve.log")
  const log = logTo(openSync(logFile, "a"), options.quiet ? "error" : "info")
  const exitWith = (error: Error): void => {
    log.fatal({}, error.message)
    process.stderr.write(`immunity: ${error.message}\n`)
    process.exit(exit.broken)
  }
  return {
    options,
    folders,
    clock: systemClock,
    log,
    logFile,
    failpoints: failpoints(),
    teardown,
    stopping,
    exitWith,
  }
}
