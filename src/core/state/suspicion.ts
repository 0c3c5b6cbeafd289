import type { RolloutNumber } from "../model/ids.ts"
import type { RepeatOutcome } from "../model/repeats.ts"
import type { Symptom } from "../model/symptom.ts"
import type { Instant } from "../model/time.ts"
import { type AnnouncedError, isFailure, type UsageSymptom } from "../model/usage.ts"

export type Experiment =
  /** During a rollout, the release loses its traffic and workers, then its instances, and then gets them back. */
  | "withdrawal"
  | "shutdown"
  | "retrial"
  /** After it, the kept release gets a slice of the traffic. */
  | "comparison"
  /** At any time, the clients that a release has failed are sent to the previous one, and then return. */
  | "diversion"
  | "recheck"
  /** Where the releases may not overlap, the release is restarted, replaced by the previous one, and then rechecked. */
  | "restart"
  | "swap"

/** `unknown`: no experiment was allowed or possible. */
export type Cause = "release" | "migration" | "external" | "unknown"

export type AnySymptom = Symptom | UsageSymptom
export type UsageSuspicion = Suspicion<UsageSymptom>

/** A region or an endpoint has become clearly worse than before a release, and has not recovered yet. */
export type Suspicion<Of extends AnySymptom = AnySymptom> = {
  readonly symptom: Of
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

/** One round of repeats of a failed request. `on`: the releases that get them. */
export type Repeat = {
  readonly symptom: UsageSymptom
  readonly on: "release" | "previous" | "both"
  readonly since: Instant
}

export type SuspicionEvent =
  | {
      readonly type: "experiment-started"
      readonly rollout: RolloutNumber
      readonly experiment: Experiment
      readonly symptom: AnySymptom
    }
  | ({ readonly type: "repeat-started"; readonly rollout: RolloutNumber } & Omit<Repeat, "since">)
  | { readonly type: "repeat-ended"; readonly rollout: RolloutNumber; readonly outcome: RepeatOutcome }
  | {
      readonly type: "harm-reported"
      readonly rollout: RolloutNumber
      readonly cause: Cause
      readonly symptom: AnySymptom
      /** The endpoints that have failed on the previous release too. */
      readonly shared?: readonly string[]
    }
  /** The symptom has reached further clients or endpoints. */
  | { readonly type: "diversion-widened"; readonly rollout: RolloutNumber; readonly symptom: UsageSymptom }
  /** The live release has errors or crashes that no earlier one had. That raises no suspicion. */
  | {
      readonly type: "errors-announced"
      readonly rollout: RolloutNumber
      readonly errors: readonly AnnouncedError[]
    }
  /** `dismissed`: the release is not suspected of this kind of symptom, or of these changes, again. */
  | { readonly type: "suspicion-ended"; readonly rollout: RolloutNumber; readonly dismissed?: true }

/** The results of comparing a release with the time before it. */
export type Watched = {
  readonly suspicion?: Suspicion | undefined
  /** The start of each suspicion that led to an experiment. */
  readonly experiments?: readonly Instant[] | undefined
  readonly dismissed?: readonly Symptom["kind"][] | undefined
  /** Dismissed changes of endpoints, in the syntax of `accept`. */
  readonly dismissedChanges?: readonly string[] | undefined
  /** When the latest suspicion about its uses ended; earlier uses are no evidence any more. */
  readonly clearedAt?: Instant | undefined
  /** When the latest incident ended: failures that were reported, or that affected the whole region. */
  readonly recoveredAt?: Instant | undefined
  /** The errors of each announcement. */
  readonly announcedErrors?: readonly (readonly AnnouncedError[])[] | undefined
  /** The previous release was started again for an experiment, and stops after it. */
  readonly hasRestartedPrevious?: true | undefined
  /** The start of the latest comparison after the rollout; earlier measurements belong to other ones. */
  readonly recomparedAt?: Instant | undefined
  /** When an experiment replaced its web instances. A fault that stays or returns is not that of one process. */
  readonly restartedAt?: Instant | undefined
  /** The round of repeats that is running. */
  readonly repeat?: Repeat | undefined
  /** The failed requests that have been repeated. */
  readonly repeatedReads?: readonly { readonly endpoint: string; readonly at: Instant }[] | undefined
  /** The latest round of repeats that has ended. */
  readonly lastRepeat?: { readonly since: Instant; readonly endedAt: Instant } | undefined
  /** The endpoints that have failed on the previous release too, since the last suspicion ended. */
  readonly excusedEndpoints?: readonly string[] | undefined
  /** When the previous release last failed a repeat. */
  readonly sharedAt?: Instant | undefined
}

const isAboutUsage = (suspicion: Suspicion): suspicion is UsageSuspicion => suspicion.symptom.kind === "usage"
const isAboutRegion = (suspicion: Suspicion): suspicion is Suspicion<Symptom> => !isAboutUsage(suspicion)

export const usageSuspicionOf = ({ suspicion }: Watched): UsageSuspicion | undefined =>
  suspicion && isAboutUsage(suspicion) ? suspicion : undefined

export const regionSuspicionOf = ({ suspicion }: Watched): Suspicion<Symptom> | undefined =>
  suspicion && isAboutRegion(suspicion) ? suspicion : undefined

export const isAboutFailures = (symptom: AnySymptom): boolean =>
  symptom.kind === "usage"
    ? isFailure(symptom)
    : ["errors", "worker-errors", "new-error"].includes(symptom.kind)

export const isAboutWorker = (symptom: AnySymptom): boolean =>
  symptom.kind === "new-error" || processOfSymptom(symptom) !== "web"

/** The process type that shows the symptom. */
export const processOfSymptom = (symptom: AnySymptom): string =>
  "process" in symptom ? symptom.process : "web"

/** Whether the previous release is to run in the place of this one. */
export const isSwapped = ({ suspicion }: Watched): boolean => suspicion?.step === "swap"

/** Whether the current step gives requests to the previous release, which is started again if it has stopped. */
export const needsPrevious = ({ suspicion }: Watched): boolean =>
  suspicion?.step === "diversion" || suspicion?.step === "comparison" || suspicion?.step === "swap"

/** Whether its logs may contain the errors of repeats, which no user has met. */
export const logsRepeats = ({ repeat, lastRepeat }: Watched, since: Instant): boolean =>
  repeat !== undefined || (lastRepeat !== undefined && lastRepeat.endedAt >= since)

export const isShutDown = ({ suspicion }: Watched): boolean =>
  suspicion?.step === "shutdown" || (suspicion?.step === "reported" && suspicion.isShutDown)

export const isExperimenting = ({ suspicion }: Watched): boolean =>
  suspicion !== undefined && suspicion.step !== "reported"

/** Whether other regions should be spared the release until the suspicion has ended. */
export const holdsBackPromotion = ({ suspicion }: Watched): boolean =>
  suspicion !== undefined && (suspicion.step !== "reported" || suspicion.cause !== "external")

/** Whether a report asks an operator to decide about the release, so that it is announced at once. */
export const concernsRelease = ({
  cause,
  symptom,
}: {
  readonly cause: Cause
  readonly symptom: AnySymptom
}): boolean =>
  cause === "release" ||
  cause === "migration" ||
  (cause === "unknown" && (symptom.kind === "usage" || symptom.kind === "new-error"))
