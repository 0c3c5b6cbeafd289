import type { Found } from "../found.ts"
import type { Site } from "./observation.ts"
import type { Files } from "./place-writes.ts"

/** The state of the trial of one guess. */
export type Trial = {
  readonly found: Found
  /** False while the release is writable, to show where the application writes. */
  readonly isConfined: boolean
  /** Start commands that have failed. */
  readonly tried: readonly string[]
  /** Variants to try if this one fails: other commands at first, other folders once it is confined. */
  readonly pending: readonly Found[]
  /** The result if none of them is better. */
  readonly fallback?: Result | undefined
}

export type Stopped = {
  readonly kind: "stopped"
  readonly found: Found
  readonly problem: string
  readonly log: string
  /** Whether the problem suggests that the guess is right, so that another guess would not help. */
  readonly isPlausible: boolean
}

export type Result =
  | Stopped
  | { readonly kind: "works"; readonly found: Found; readonly site: Site | undefined }
export type Step = Result | { readonly kind: "retry"; readonly trial: Trial; readonly because: string }

export type Context = {
  readonly app: string
  readonly files: Files
  readonly source: string
  readonly buildLog: string
  /** The major version of a Node that every server has. */
  readonly ownNode: string
}

/** Only a process can show its writes. */
export const firstTrial = (found: Found): Trial => ({
  found,
  isConfined: typeof found.start !== "string",
  tried: [],
  pending: [],
})

export const retry = (trial: Trial, because: string): Step => ({ kind: "retry", trial, because })

export const isSettled = (result: Result): boolean => result.kind === "works" || result.isPlausible

/** Tries the next variant, or ends with the first of the best results. */
export function nextVariant(trial: Trial, result: Result, because: string): Step {
  const rank = (one: Result): number => Number(isSettled(one)) + Number(one.kind === "works")
  const fallback = trial.fallback && rank(trial.fallback) >= rank(result) ? trial.fallback : result
  const [found, ...pending] = trial.pending
  return found ? retry({ ...trial, found, pending, fallback }, because) : fallback
}
