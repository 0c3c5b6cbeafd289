import type { Rule } from "./rule.ts"
import type { Sides } from "./signals.ts"
import type { Summary, Verdict } from "./verdict.ts"

/** The thing that an entry of `accept` names. */
export type Change = Pick<Rule, "path"> & {
  /** Empty where it concerns no single endpoint. */
  readonly endpoint: string
  /** Tells apart different changes at one path, such as a smaller and an empty body. */
  readonly variant?: string | undefined
}

/**
 * A `hint` only keeps a window from ending early. A `suspected` finding extends the window, and a `proven` one stops
 * the release.
 */
export type Strength = "hint" | "suspected" | "proven"

/** Something that is worse in a release than in its reference. */
export type Finding = Change & {
  readonly severity: Rule["severity"]
  readonly strength: Strength
  /** One sentence with the place and the numbers. */
  readonly because: string
  /** Occurrences on each side. */
  readonly counts: Sides<number>
  /** The log e-value, corrected for the number of checks. */
  readonly logEvidence: number
  /** Time alone will decide a suspected finding, so the window stays open. */
  readonly isPending?: boolean | undefined
}

/** `checked`: there was enough data to prove a fault that affects everything. */
export type Coverage = "checked" | "too-little-data" | "unavailable"

/** A signal, or a part of one, that could not have stopped the release. */
export type Gap = {
  readonly signal: string
  /** An endpoint or a rule; absent if nothing of the signal was checked. */
  readonly subject?: string | undefined
  readonly coverage: Exclude<Coverage, "checked">
  readonly because: string
}

export const noBaseline = "no previous release had traffic to compare with"

/** The result of every detector. */
export type Report = {
  readonly findings: readonly Finding[]
  readonly coverage: Coverage
  /** Says what was checked, or why nothing was. */
  readonly summary: string
  /** The parts that lacked data, the most important first. */
  readonly unchecked?: readonly Pick<Gap, "subject" | "because">[] | undefined
  /** The values of both sides, for display; absent if nothing was measured. */
  readonly figures?: (Sides<Summary | undefined> & Pick<Verdict, "unit">) | undefined
}

/** The stored form of a finding that is too weak for a verdict. */
export type Hint = { readonly signal: string; readonly because: string }

/** The reports of a stage, in the form in which they are decided on and stored. */
export type Judgement = {
  readonly verdicts: readonly Verdict[]
  /** The strongest few of each signal. */
  readonly hints: readonly Hint[]
  readonly gaps: readonly Gap[]
}
