// The record of one run of the explorer. The browser's process imports only these types.
import type { Menu, Obstacle, Screen, Search } from "./screen.ts"

/** A link, button, form or field, described by the features through which another release's is recognized. */
export type Control = {
  readonly kind: "link" | "button" | "form" | "field"
  /** Equal for controls that do the same, such as the Edit buttons of a list. */
  readonly key: string
  readonly label: string
  /** Its name or ID. For a form, the names of its fields. */
  readonly name: string
  /** The address that it leads to, without identifiers. */
  readonly address: string
  readonly classes: string
  /** Its position in the document. */
  readonly place: string
  /** The marker of the list entry that it belongs to. */
  readonly entry: string
}

/** `returning` is the first user in a new browser. */
export type Visitor = "first" | "second" | "anonymous" | "returning"

/** From awkward values in all fields to plain ones in the required fields. */
export type Attempt = 0 | 1 | 2

export type Submission = {
  readonly kind: "submit"
  readonly form: Control
  readonly fields: readonly Control[]
  readonly purpose: "sign-up" | "sign-in" | "data"
  readonly attempt: Attempt
  /** Its texts are long enough to wrap. */
  readonly isLong?: boolean | undefined
}

/** No action holds a generated identifier: `step` names the step of the same run that shows it. */
export type Action =
  | { readonly kind: "open"; readonly path: string }
  | { readonly kind: "return"; readonly step: number }
  | { readonly kind: "follow"; readonly step: number; readonly link: Control }
  | { readonly kind: "press"; readonly button: Control }
  | Submission
  /** A place for a page whose response differs between the releases. */
  | { readonly kind: "spare" }

export type Step = {
  readonly visitor: Visitor
  readonly action: Action
  /**
   * Present if the page is then looked at on a desktop and on a phone, also with each of these menus open.
   * `changesPage`: the page is different afterwards, as when a menu closes with the change of width.
   */
  readonly inspection?: { readonly menus: readonly Menu[]; readonly changesPage: boolean } | undefined
}

export type SeenRequest = {
  /** The method and the address without identifiers. */
  readonly endpoint: string
  readonly path: string
  readonly isPage: boolean
  /** 0: there was no response. */
  readonly status: number
  /** A script has requested it, and the response is a page. */
  readonly isHtml?: true
}

/** `marker`: a word that occurs nowhere else, by which the value is found again. */
export type FieldValue = {
  readonly form: string
  readonly name: string
  readonly label: string
  readonly value: string
  readonly marker?: string | undefined
  /** It is chosen from a list, and not typed. */
  readonly isChoice?: true | undefined
}

/** The requests that a step caused, and the page after it. */
export type StepResult = {
  /** `substituted`: another control stood in. `omitted`: the run was told to leave the step out. */
  readonly outcome: "done" | "substituted" | "missing" | "omitted"
  readonly path: string
  /** The path without identifiers. */
  readonly page: string
  /** The page was loaded anew with GET, so it shows what the server has stored. */
  readonly isFresh: boolean
  readonly hasEffect: boolean
  /** The page opened a window or one of the browser's dialogs, or started a download. */
  readonly hasOtherEffect: boolean
  /** The page shows the form through which this run has tried to sign in. */
  readonly isSignedOut: boolean
  readonly requests: readonly SeenRequest[]
  /** `dependency`: a script of another host did not load. */
  readonly problems: readonly {
    readonly kind: "exception" | "asset" | "dependency"
    readonly message: string
    readonly signature: string
  }[]
  readonly title: string
  readonly text: readonly string[]
  readonly links: readonly string[]
  /** The values in JSON responses and the lines of downloads. */
  readonly data: readonly string[]
  readonly fields: readonly FieldValue[]
  /** It has a visible heading, control or image. */
  readonly hasElements: boolean
  /** Empty unless the step has an inspection. */
  readonly screens: readonly Screen[]
  /** The texts and controls that have appeared on the same page. */
  readonly revealed: readonly string[]
  /** Why the button of a form could not be pressed after the form was filled in. The outcome is then `missing`. */
  readonly obstacle?: Obstacle | undefined
  /** The markers anywhere in the document or its responses. */
  readonly markers: readonly string[]
  /** The values that a submission changed. */
  readonly entered: readonly FieldValue[]
  /** The form has other fields than in the recording, or new controls appeared instead of a request. */
  readonly needsOtherInput: boolean
}

export type Run = {
  /** One for each step. A run that reaches its time limit has fewer. */
  readonly observations: readonly StepResult[]
  /** The keys of all controls that it met. */
  readonly controls: readonly string[]
  readonly blockedHosts: readonly string[]
  /** The origins other than the site's from which its scripts have requested data. */
  readonly otherOrigins?: readonly string[] | undefined
  /** The searches that have found another way to their control. */
  readonly otherWays: readonly Search[]
  readonly isOutOfTime: boolean
}

/** A link that the recording had no step for, and has only requested. `outline`: hashes of parts of the response. */
export type SurveyedLink = {
  readonly step: number
  readonly link: Control
  readonly outline: readonly number[]
}

/** The steps that other runs repeat. */
export type Plan = {
  readonly steps: readonly Step[]
  readonly controls: readonly string[]
  /** Endpoints that have responded, and those that keep their requests open. */
  readonly endpoints: readonly string[]
  readonly streams: readonly string[]
  /** Every run requests these links before the step `at`, which is the first spare one. */
  readonly survey: { readonly at: number; readonly links: readonly SurveyedLink[] }
}

/** `steps`: those of the plan, with the pages that were chosen for the spare ones. */
export type Replay = { readonly run: Run; readonly steps: readonly Step[] }

export type Recording = {
  readonly plan: Plan
  readonly run: Run
  readonly signIn: "succeeded" | "failed" | "none"
  readonly submittedForms: number
  /** The last step that tried each. */
  readonly refusedForms: readonly number[]
  /** The kinds of page and the forms that it met, and had no step or no time for. */
  readonly untried: readonly (Pick<Control, "kind" | "key" | "label"> & { readonly page: string })[]
}
