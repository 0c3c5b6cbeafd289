import type { RolloutNumber } from "../model/ids.ts"
import type { Symptom } from "../model/symptom.ts"
import type { Instant } from "../model/time.ts"

/**
 * During a rollout, `withdrawal` takes the release's traffic and workers, `shutdown` also its instances, and
 * `retrial` returns them. After it, `comparison` gives the kept release a slice of the traffic.
 */
export type Experiment = "withdrawal" | "shutdown" | "retrial" | "comparison"

/** `unknown`: no experiment was allowed or possible. */
export type Cause = "release" | "migration" | "external" | "unknown"

/** A region has become clearly worse than before a release, and has not recovered yet. */
export type Suspicion = {
  readonly symptom: Symptom
  /** The start of its latest step. */
  readonly since: Instant
} & (
  | {
      readonly step: Experiment
      /** The experiment during which the region recovered the first time. */
      readonly remedy?: Experiment | undefined
    }
  | {
      readonly step: "reported"
      readonly cause: Cause
      /** The evidence, and why the release was not rolled back. */
      readonly because: string
      /** The release's instances remain stopped. */
      readonly isShutDown: boolean
    }
)

export type SuspicionEvent =
  | {
      readonly type: "experiment-started"
      readonly rollout: RolloutNumber
      readonly experiment: Experiment
      readonly symptom: Symptom
    }
  | {
      readonly type: "harm-reported"
      readonly rollout: RolloutNumber
      readonly cause: Cause
      readonly symptom: Symptom
    }
  /** `dismissed`: the release is not suspected of this kind of symptom again. */
  | { readonly type: "suspicion-ended"; readonly rollout: RolloutNumber; readonly dismissed?: true }

/** The results of comparing a release with the time before it. */
export type Watched = {
  readonly suspicion?: Suspicion | undefined
  /** The start of each suspicion that led to an experiment. */
  readonly experiments?: readonly Instant[] | undefined
  readonly dismissed?: readonly Symptom["kind"][] | undefined
  /** The start of the latest comparison after the rollout; earlier measurements belong to other ones. */
  readonly recomparedAt?: Instant | undefined
}

export const isShutDown = ({ suspicion }: Watched): boolean =>
  suspicion?.step === "shutdown" || (suspicion?.step === "reported" && suspicion.isShutDown)

export const isExperimenting = ({ suspicion }: Watched): boolean =>
  suspicion !== undefined && suspicion.step !== "reported"

/** Whether other regions should be spared the release until the suspicion has ended. */
export const holdsBackPromotion = ({ suspicion }: Watched): boolean =>
  suspicion !== undefined && (suspicion.step !== "reported" || suspicion.cause !== "external")

export const blamesRelease = (cause: Cause): boolean => cause === "release" || cause === "migration"
