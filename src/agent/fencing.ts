import { existsSync } from "node:fs"
import { join } from "node:path"
import type { Fence } from "../ports/router.ts"
import type { AgentState } from "./agent-state.ts"

/** While this file exists in the agent's folder, the agent changes nothing on its server. */
const killSwitchFile = "kill-switch"

export type Refused = { readonly kind: "refused"; readonly because: string }

export const refused = (because: string): Refused => ({ kind: "refused", because })

/** Admits a command only from the newest control plane, and only while the kill switch is off. */
export class Fencing {
  readonly #dir: string
  readonly #state: AgentState

  constructor(dir: string, state: AgentState) {
    this.#dir = dir
    this.#state = state
  }

  /** Runs the command once its epoch is on disk, or refuses it. */
  async guard<T>({ app, epoch }: Fence, command: () => Promise<T>): Promise<T | Refused> {
    const reason = this.reasonToRefuse(app, epoch)
    if (reason !== undefined) return refused(reason)
    await this.#state.recordEpoch(app, epoch)
    return command()
  }

  reasonToRefuse(app: string, epoch: number): string | undefined {
    return this.killSwitchReason() ?? this.#state.reasonToRefuse(app, epoch)
  }

  killSwitchReason(): string | undefined {
    return existsSync(join(this.#dir, killSwitchFile))
      ? `the kill switch is set on this server; remove ${killSwitchFile} to allow changes`
      : undefined
  }
}
