import type { Connection } from "../../../preflight/throwaway/routes.ts"
import type { Guess } from "../guess.ts"
import type { Project } from "../project.ts"
import type { Catalog } from "../variables/catalog.ts"
import type { Files } from "./place-writes.ts"
import type { Site } from "./run-report.ts"

/** The state of the trial of one guess. */
export type TrialState = {
  readonly found: Guess
  /** False while the release is writable, to show where the application writes. */
  readonly isConfined: boolean
  /** Start commands that have failed. */
  readonly tried: readonly string[]
  /** Variants to try if this one fails: other commands at first, other folders once it is confined. */
  readonly pending: readonly Guess[]
  /** The result if none of them is better. */
  readonly fallback?: Result | undefined
}

export type Stopped = {
  readonly kind: "stopped"
  readonly found: Guess
  readonly problem: string
  readonly log: string
  /** Whether the problem suggests that the guess is right, so that another guess would not help. */
  readonly isPlausible: boolean
  /** The start command has not run, so the problem says nothing about it. */
  readonly hasBuildFailed?: boolean
}

export type Works = {
  readonly kind: "works"
  readonly found: Guess
  readonly site: Site | undefined
  readonly connections: readonly Connection[]
  /** A sentence about the trial of an exploration. */
  readonly exploration?: string | undefined
}

/** `untried`: this machine lacks something that the trial needs. */
export type Result =
  | Stopped
  | Works
  | { readonly kind: "untried"; readonly found: Guess; readonly because: string }

export type Correction = { readonly found: Guess; readonly because: string }

export type Step = Result | { readonly kind: "retry"; readonly trial: TrialState; readonly because: string }

export type Context = {
  readonly app: string
  /** The application's part of the repository. */
  readonly project: Project
  readonly catalog: Catalog
  readonly files: Files
  readonly source: string
  readonly buildLog: string
  /** The major version of a Node that every server has. */
  readonly ownNode: string
  readonly builtNode: string | undefined
  readonly isIsolated: boolean
  /** The user specified the start command. */
  readonly isStartGiven: boolean
}

/** Only a process can show its writes. A guess about its options is tried only if it fails without. */
export const firstTrial = (found: Guess): TrialState => ({
  found: { ...found, start: found.declaredStart ?? found.start, declaredStart: undefined },
  isConfined: typeof found.start !== "string",
  tried: [],
  pending: found.declaredStart === undefined ? [] : [found],
})

/** Records the current command as failed, and makes those alternatives pending that are new. */
export function withAlternatives(trial: TrialState, alternatives: readonly Guess[]): TrialState {
  const keyOf = ({ start }: Guess): string => JSON.stringify(start)
  const tried = [...trial.tried, keyOf(trial.found)]
  const pending = alternatives.filter(
    (one, index) =>
      !tried.includes(keyOf(one)) && alternatives.findIndex((other) => keyOf(other) === keyOf(one)) === index,
  )
  return { ...trial, tried, pending }
}

export const retry = (trial: TrialState, because: string): Step => ({ kind: "retry", trial, because })

export const isSettled = (result: Result): boolean => result.kind !== "stopped" || result.isPlausible

/** Tries the next variant, or ends with the first of the best results. */
export function nextVariant(trial: TrialState, result: Result, because: string): Step {
  const rank = (one: Result): number => Number(isSettled(one)) + Number(one.kind === "works")
  const fallback = trial.fallback && rank(trial.fallback) >= rank(result) ? trial.fallback : result
  const [found, ...pending] = trial.pending
  if (!found) return fallback
  return retry(
    { ...trial, found, pending, fallback, isConfined: trial.isConfined || typeof found.start !== "string" },
    because,
  )
}
