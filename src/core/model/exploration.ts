import type { Bridge } from "./bridge.ts"
import type { Digest } from "./ids.ts"
import type { ExplorePolicy, RunPolicy } from "./policy.ts"

/** Everything that decides how a release behaves in the throwaway environment. */
export type ExploredRelease = {
  readonly digest: Digest
  readonly run: RunPolicy
  /** The release command and the seed command. */
  readonly prepare: readonly string[]
  /** Another release, whose release command then changes the data. */
  readonly migratedBy?:
    | (Pick<ExploredRelease, "digest" | "run" | "prepare"> & { readonly bridges?: readonly Bridge[] })
    | undefined
}

export type ExplorationSpec = {
  readonly candidate: ExploredRelease
  readonly baseline: ExploredRelease
  readonly settings: Omit<ExplorePolicy, "env" | "seed" | "accept">
}

/** The ways in which something worked and no longer does. */
export const explorationRules = {
  start: "Failed start",
  request: "Failed request",
  script: "Script error",
  page: "Broken page",
  button: "Button without effect",
  control: "Unusable control",
  form: "Lost form",
  unsaved: "Value not saved",
  altered: "Value altered",
  "sign-in": "Lost sign-in",
  exposed: "Another user's data",
} as const

export type ExplorationRule = keyof typeof explorationRules

/** `entry` accepts it, as in `explore unsaved /notes/new`. */
export type ExplorationFinding = {
  readonly rule: ExplorationRule
  readonly entry: string
  readonly because: string
}

/** The part of a result that decisions need, and that the journal keeps. */
export type ExplorationSummary = {
  readonly findings: readonly ExplorationFinding[]
  /** The number of groups of differences. */
  readonly differences: number
  readonly comparedSteps: number
  /** The steps that depend on something that no longer works. */
  readonly skippedSteps: number
  /** `none`: the explorer met no form for signing up or in. */
  readonly signIn: "succeeded" | "failed" | "none"
  /** The limit that ended it early, and how many kinds of page and forms it has met and not tried. */
  readonly cutShort?:
    | { readonly by: "time" | "steps"; readonly pages: number; readonly forms: number }
    | undefined
}

/** A place in the application, with the way to it and the names of its screenshots. */
export type Scene = {
  readonly page: string
  readonly steps: readonly string[]
  readonly before?: string | undefined
  readonly after?: string | undefined
  readonly isPhone?: true | undefined
}

/** Differences that probably look broken. */
export const flawKinds = ["obstacle", "overlap", "cut-off", "sideways"] as const

/** In the order in which they are shown. */
export const differenceKinds = [...flawKinds, "number", "text", "data", "link", "layout", "picture"] as const

/** `before` or `after` is empty for something that was added or removed. */
export type ChangedValue = {
  readonly kind: (typeof differenceKinds)[number]
  readonly before: string
  readonly after: string
}

/** Changes that first show at the same step. `otherPages` have some of them too. */
export type DifferenceGroup = Scene & {
  readonly changes: readonly ChangedValue[]
  readonly omittedChanges: number
  readonly otherPages: readonly string[]
}

/** The whole result, which the agent keeps beside the screenshots. */
export type ExplorationReport = {
  readonly summary: ExplorationSummary
  readonly findings: readonly (ExplorationFinding & Scene)[]
  readonly differences: readonly DifferenceGroup[]
  readonly pages: readonly string[]
  readonly submittedForms: number
  /** Forms that refused every attempt, so that nothing behind them was explored. */
  readonly refusedForms: readonly { readonly page: string; readonly fields: readonly string[] }[]
  /** What `summary.cutShort` counts. Absent in the reports of older agents. */
  readonly leftOut?:
    | {
        readonly pages: readonly string[]
        readonly forms: readonly { readonly page: string; readonly label: string }[]
      }
    | undefined
  /** The method and path of each distinct request. */
  readonly requests: readonly string[]
  /** Other hosts whose scripts or styles the pages asked for in vain. */
  readonly blockedHosts: readonly string[]
}

/** `because` continues "not explored, because". */
export type ExplorationResult =
  | ({ readonly kind: "explored" } & ExplorationSummary)
  | { readonly kind: "skipped"; readonly because: string }
