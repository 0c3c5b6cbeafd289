import type { AnalysisFact } from "../../src/core/state/input.ts"
import { enoughEvidence } from "../../src/core/state/rollout.ts"
import { CoreWorld } from "../../src/testing/core-world.ts"
import { policy } from "./split.ts"

/** How the traffic step of a split has ended. `open`: the recorded requests ran out first. */
export type Ending = { readonly how: "early" | "in full" | "stopped" | "open"; readonly seconds: number }

/** Gives the judge's results to the production rules, which end the step as soon as its evidence suffices. */
export class Step {
  ending: Ending = { how: "open", seconds: 0 }
  readonly #world = new CoreWorld()

  constructor() {
    this.#world.push("a", policy)
    this.#world.allTheWay()
    this.#world.push("b", policy)
    this.#world.settle()
  }

  decide(fact: AnalysisFact): void {
    if (this.ending.how !== "open") return
    this.#world.dispatch(fact, "immunity")
    const { phase, lastEvaluation } = this.#world.state.rollouts[fact.rollout] ?? {}
    if (phase?.name === "shifting" && phase.step === 0) return
    const { action, rule } = lastEvaluation?.decision ?? {}
    const how = action !== "advance" ? "stopped" : rule === enoughEvidence ? "early" : "in full"
    this.ending = { how, seconds: Math.round(fact.observed / 1_000) }
  }
}
