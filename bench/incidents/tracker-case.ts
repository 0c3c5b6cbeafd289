/** Something that happens around a release, and is not caused by its code. */
export type Situation =
  | "mistyped password"
  | "sessions expire overnight"
  | "database outage"
  | "search outage"
  | "script without a session"
  | "script with malformed JSON"
  | "scan"
  | "new colleague"

/** A commit to the tracker. README.md describes what the JavaScript can use. The labels are model-labelled. */
export type TrackerCase = {
  readonly name: string
  readonly isBad: boolean
  /** JavaScript that edits each request `q`, or returns a response in place of the route. */
  readonly before?: string
  /** JavaScript that edits each response `r`. */
  readonly code?: string
  readonly situation?: Situation
}

export const bad = (name: string, patch: Pick<TrackerCase, "before" | "code">): TrackerCase => ({
  name,
  isBad: true,
  ...patch,
})

/** The change.js of a release that contains these commits. In a patch, `n` is the number of its commit. */
export function trackerSourceOf(commits: readonly TrackerCase[]): string {
  const helpers = "chance, swap, errorPage, exception, json, page, redirect, database"
  const patches = commits.flatMap(({ isBad, before = "", code = "" }, index) =>
    before || code
      ? `((n) => ({ isBad: ${isBad}, before(q, { ${helpers} }) { ${before} }, after(r, q, { ${helpers} }) { ${code} } }))(${index + 1})`
      : [],
  )
  return `export const patches = [${patches.join(",\n")}]\n`
}
