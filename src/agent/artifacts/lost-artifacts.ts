import type { Digest } from "../../core/model/ids.ts"
import type { LostArtifact } from "../../ports/agent.ts"
import type { ArtifactTransfer } from "../../ports/artifacts.ts"
import type { AgentState } from "../agent-state.ts"

type Transfer = Pick<ArtifactTransfer, "lost" | "removals">

const pollMs = 250
/** Between checks without a reported removal, by whether the engine reports them. */
const pauseMs = { reported: 300_000, unreported: 10_000 }

/** Notices the artifacts of this server that somebody else has removed, as `docker system prune` does. */
export class LostArtifacts {
  readonly #state: AgentState
  readonly #transfer: Transfer | undefined
  readonly #timer = setInterval(() => void this.#check(), pollMs).unref()
  #lost: readonly Digest[] = []
  #last: { readonly at: number; readonly removals: number | undefined } | undefined
  #isChecking = false

  constructor(state: AgentState, transfer: Transfer | undefined) {
    this.#state = state
    this.#transfer = transfer
  }

  list(): readonly LostArtifact[] {
    return this.#lost.flatMap((digest) => this.#state.owners(digest).map((app) => ({ app, digest })))
  }

  /** An engine that does not respond has lost nothing. A result from before a recovery is out of date. */
  async #check(): Promise<void> {
    const [at, removals, last] = [performance.now(), this.#transfer?.removals?.(), this.#last]
    const pause = removals === undefined ? pauseMs.unreported : pauseMs.reported
    if (this.#isChecking || (last && last.removals === removals && at - last.at < pause)) return
    const current = { at, removals }
    this.#last = current
    this.#isChecking = true
    const lost = await this.#transfer?.lost?.(this.#state.artifacts).catch(() => undefined)
    this.#isChecking = false
    if (lost && this.#last === current) this.#lost = lost
  }

  /** Call it before the result of a job is visible, so that no report has both that result and the loss. */
  found(digest: Digest): void {
    this.#last = undefined
    this.#lost = this.#lost.filter((one) => one !== digest)
  }

  close(): void {
    clearInterval(this.#timer)
  }
}
