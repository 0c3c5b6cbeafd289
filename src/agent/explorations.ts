import { mkdir, readFile } from "node:fs/promises"
import { join } from "node:path"
import type { AppName, JobId } from "../core/model/ids.ts"
import type { JobSpec } from "../core/state/effects.ts"
import type { JobOutcome } from "../core/state/input.ts"
import { writeAtomically } from "../lib/atomic-file.ts"
import { discardOldest } from "../lib/discard-oldest.ts"
import { discard } from "../lib/file-trees.ts"
import { SerialQueue } from "../lib/serial-queue.ts"
import { type Explorer, reportFile } from "../ports/explorer.ts"

const retainedReports = 20

/** Runs a server's explorations, one at a time, and keeps the latest reports of each application. */
export class Explorations {
  readonly #dir: string
  readonly #explorer: Explorer | undefined
  readonly #queue = new SerialQueue()

  constructor(agentDir: string, explorer: Explorer | undefined) {
    this.#dir = join(agentDir, "explorations")
    this.#explorer = explorer
  }

  /** Rejects with the reason if the release cannot be explored. */
  run(
    app: AppName,
    spec: Extract<JobSpec, { kind: "explore" }>,
    report: (progress: string) => void,
    signal: AbortSignal,
  ): Promise<JobOutcome> {
    const explorer = this.#explorer
    if (!explorer)
      throw new Error("this server runs its instances on another platform, where they cannot be isolated")
    return this.#queue.run(async () => {
      signal.throwIfAborted()
      const reports = join(this.#dir, app, "reports")
      const folder = join(reports, spec.id)
      await mkdir(folder, { recursive: true, mode: 0o700 })
      await discardOldest(reports, retainedReports)
      const recordingsIn = join(this.#dir, app, "recordings")
      const result = await explorer(spec, { screenshotsIn: folder, recordingsIn, report, signal })
      await writeAtomically(join(folder, reportFile), JSON.stringify(result))
      return { kind: "explored", ...result.summary }
    })
  }

  /** The report or a screenshot in base64; undefined if it is not kept. The protocol admits no path in the names. */
  read(app: AppName, job: JobId, name: string): Promise<string | undefined> {
    return readFile(join(this.#dir, app, "reports", job, name), "base64").catch(() => undefined)
  }

  forget(app: AppName): Promise<void> {
    return discard(join(this.#dir, app))
  }
}
