import { stopsRelease } from "../decision/decide-action.ts"
import type { Instant } from "../model/time.ts"
import type { Decision } from "../state/rollout.ts"

/** Whether a release was bad, and how that became known. */
export type Truth = {
  /** Undefined: its trouble had another cause, so it teaches nothing about the release. */
  readonly bad: boolean | undefined
  /** An operator's finding outweighs a revert, which outweighs the rollout's outcome. */
  readonly by: "person" | "revert" | "outcome"
  readonly because: string
  readonly at: Instant
}

export type Decided = Decision & { readonly at: Instant }

/** The decisions about one rollout, and what is known about its release. */
export type Decisions = {
  /** The first decision to halt or roll back that was not declined and followed by another, else the one to advance. */
  readonly decided?: Decided | undefined
  /** Set if `decided` was proposed to an operator. */
  readonly proposal?: "open" | "declined" | undefined
  /** A declined proposal keeps the operator's answer as its `truth`; a promotion shares that of the release. */
  readonly earlier?: readonly (Decided & { readonly truth?: Truth | undefined })[] | undefined
  readonly truth?: Truth | undefined
}

/** `isRight` is undefined until it is known whether the release was bad. */
export type Reviewed = Decided & { readonly truth: Truth | undefined; readonly isRight: boolean | undefined }

/** Each decision about a rollout with its review, oldest first. */
export const reviewsOf = ({ earlier = [], decided, truth }: Decisions): readonly Reviewed[] =>
  [...earlier, ...(decided ? [decided] : [])].map((decision: Decided & Pick<Decisions, "truth">) => {
    const known = decision.truth ?? truth
    const isRight = known?.bad === undefined ? undefined : known.bad === stopsRelease(decision.action)
    return { ...decision, truth: known, isRight }
  })

export const isAgainst = ({ decided }: Decisions): boolean =>
  decided !== undefined && stopsRelease(decided.action)

/** Adds a decision unless it only repeats one. `isLive`: the release has been promoted. */
export function withDecision<T extends Decisions>(past: T, decided: Decided, isLive: boolean): T {
  const { decided: before, earlier = [], truth } = past
  if (!stopsRelease(decided.action))
    return !before && decided.action === "advance" ? { ...past, decided } : past
  if (before && past.proposal === "declined")
    return {
      ...past,
      earlier: [...earlier, { ...before, truth }],
      decided,
      proposal: undefined,
      truth: undefined,
    }
  if (isAgainst(past)) return past
  if (!isLive) return { ...past, decided }
  // That the release stayed until now says nothing about the harm that has just been found.
  const stillKnown = truth?.by === "outcome" ? undefined : truth
  return { ...past, earlier: before ? [...earlier, before] : earlier, decided, truth: stillKnown }
}

/** An operator answers the action that is proposed, even if the analysis first decided on another. */
export function withProposal<T extends Decisions>(past: T, decided: Decided, isLive: boolean): T {
  const next = withDecision(past, decided, isLive)
  return { ...next, ...(next.decided?.action !== decided.action && { decided }), proposal: "open" }
}

const weight = { outcome: 0, revert: 1, person: 2 } as const

/** The newest truth of the heaviest kind holds. */
export const weigh = <T extends Decisions>(past: T, truth: Truth): T =>
  past.truth && weight[past.truth.by] > weight[truth.by] ? past : { ...past, truth }

/**
 * A release that stays counts as good only if Immunity found nothing and something would have stopped it. In a dry
 * run, or after a decision against it, it may have stayed just until its fix was ready.
 */
export const withSuccess = <T extends Decisions>(past: T, because: string, at: Instant): T =>
  isAgainst(past) || past.decided?.autonomy === "dry-run"
    ? past
    : weigh(past, { bad: false, by: "outcome", because, at })
