import { existsSync } from "node:fs"
import { open, rename } from "node:fs/promises"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import type { AppName } from "../../core/model/ids.ts"
import type { JobOfKind } from "../../core/state/effects.ts"
import type { JobOutcome } from "../../core/state/input.ts"
import { errorText } from "../../lib/error-text.ts"
import { discard } from "../../lib/file-trees.ts"
import { holdsData } from "../../lib/folder-survey.ts"
import type { AgentJob } from "../../ports/agent.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Services } from "../../ports/services.ts"
import { SnapshotStore } from "./snapshot-store.ts"

type Move = JobOfKind<"move-region">

type Parts = {
  readonly dir: string
  readonly clock: Clock
  readonly services: Services | undefined
  readonly changed: () => void
  readonly shutdown: AbortSignal
}

/** Renames the data of regions. A job is not recorded, so the control plane repeats one that a crash has interrupted. */
export class RegionMoves {
  readonly #parts: Parts
  /** The latest job of each application. */
  readonly #jobs = new Map<AppName, AgentJob>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  list(): readonly AgentJob[] {
    return [...this.#jobs.values()]
  }

  start(app: AppName, move: Move): void {
    const known = this.#jobs.get(app)
    if (known?.id === move.id || known?.state === "running") return
    const job = { id: move.id, app, startedAt: this.#parts.clock.now() }
    this.#jobs.set(app, { ...job, state: "running", outcome: undefined })
    void this.#run(app, move).then((outcome) => {
      if (this.#parts.shutdown.aborted) return
      this.#jobs.set(app, { ...job, state: "ended", outcome })
      this.#parts.changed()
    })
  }

  async #run(app: AppName, { from, to, undoes, delay, timeout }: Move): Promise<JobOutcome> {
    const { dir, clock, services, shutdown } = this.#parts
    const signal = AbortSignal.any([shutdown, AbortSignal.timeout(timeout)])
    try {
      await setTimeout(delay, undefined, { signal })
      await moveFolders(join(dir, "data", app), from, to, undoes)
      await services?.move(app, { from, to, undoes }, signal)
      await new SnapshotStore(dir, clock).renameRegion(app, from, to)
      return { kind: "passed" }
    } catch (error) {
      return { kind: "failed", because: errorText(error) }
    }
  }
}

/** One rename moves all data folders. Only folders that have never held data make way for them. */
async function moveFolders(home: string, from: string, to: string, undoes: boolean): Promise<void> {
  const [source, target] = [join(home, from), join(home, to)]
  if (!existsSync(source)) return
  if (existsSync(target)) {
    if (undoes || !holdsData(source)) return
    if (holdsData(target)) throw new Error(`${target} already holds data; move that folder away`)
    await discard(target)
  }
  await rename(source, target)
  await using folder = await open(home, "r")
  await folder.sync()
}
