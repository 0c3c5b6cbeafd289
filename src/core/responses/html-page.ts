/** The parts of an HTML page that the default signals and rehearsals examine. Character references are decoded. */
export type Page = {
  /** Its text between tags, without scripts, code samples and hidden elements. */
  readonly texts: readonly string[]
  /** The text of `pre` elements, unless it is marked as code. */
  readonly preformatted: readonly string[]
  /** Its visible elements that refer to a URL, and its `meta` elements. */
  readonly elements: readonly Element[]
  /** The names of its tags as written; an end tag begins with a slash. */
  readonly tags: ReadonlySet<string>
  readonly boundaries: SuspenseBoundaries
  /** The rest of the page was not read, because its elements are nested too deeply. */
  readonly isPartial: boolean
}

/** React sends a page with status 200, and leaves the boundaries that it could not render to the browser. */
export type SuspenseBoundaries = {
  readonly total: number
  /** An error was thrown in them. */
  readonly failed: number
  /** They give no reason, as for an error without a digest or a lazy component in `renderToString`. */
  readonly skipped: number
}

/** Names are in lower case. */
export type Element = {
  readonly tag: string
  readonly attributes: Readonly<Record<string, string | undefined>>
}

export const urlOf = ({ attributes }: Element): string | undefined =>
  attributes.href ?? attributes.src ?? attributes.action
