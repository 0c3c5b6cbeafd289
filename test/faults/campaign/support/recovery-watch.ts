import { sleep } from "../../../../src/testing/wait.ts"
import type { ControlPlane } from "../../../support/control-plane.ts"
import type { Testbed } from "./testbed.ts"

/**
 * Measures the time from each death of a control plane until its successor reconciles, which begins with a
 * newer epoch at the router. Successors that die before that are not counted.
 */
export class RecoveryWatch {
  #over = false
  readonly #work: Promise<void>

  constructor(testbed: Testbed, plane: ControlPlane) {
    this.#work = this.#run(testbed, plane)
  }

  async stop(): Promise<void> {
    this.#over = true
    await this.#work
  }

  async #run(testbed: Testbed, plane: ControlPlane): Promise<void> {
    let last = await testbed.epoch().catch(() => 0)
    let starts = plane.starts
    while (!this.#over) {
      await sleep(40)
      const epoch = await testbed.epoch().catch(() => last)
      // A newer epoch of the same process is no recovery.
      if (epoch > last && plane.starts > starts) {
        testbed.findings.recoveries.push(performance.now() - plane.diedAt)
        starts = plane.starts
      }
      last = Math.max(last, epoch)
    }
  }
}
