import { sleep } from "../../../../src/testing/wait.ts"
import type { ControlPlane } from "../../../support/control-plane.ts"
import type { Trial } from "./trial.ts"

/**
 * Measures the time from each death of a control plane until its successor reconciles, which begins with a
 * newer epoch at the router. Successors that die before that are not counted.
 */
export class RecoveryWatch {
  #over = false
  readonly #work: Promise<void>

  constructor(trial: Trial, plane: ControlPlane) {
    this.#work = this.#run(trial, plane)
  }

  async stop(): Promise<void> {
    this.#over = true
    await this.#work
  }

  async #run(trial: Trial, plane: ControlPlane): Promise<void> {
    let last = await trial.epoch().catch(() => 0)
    let starts = plane.starts
    while (!this.#over) {
      await sleep(40)
      const epoch = await trial.epoch().catch(() => last)
      // A newer epoch of the same process is no recovery.
      if (epoch > last && plane.starts > starts) {
        trial.findings.recoveries.push(performance.now() - plane.diedAt)
        starts = plane.starts
      }
      last = Math.max(last, epoch)
    }
  }
}
