import { pageWords } from "../../core/model/word-lists.ts"
import type { Element, SuspenseBoundaries } from "../../core/responses/html-page.ts"

/** The call with which a stream gives up a boundary whose fallback it has already sent. */
const clientRender = /\$RX\("[^"]{1,100}"(?:,"([^"]{0,100}))?/g

/** Counts the Suspense boundaries of a page from the markers that React's server renderer writes. */
export class BoundaryMarkers implements SuspenseBoundaries {
  total = 0
  failed = 0
  skipped = 0
  #awaitsReason = false

  /** `$` begins a complete boundary, `$?` a pending one, and `$!` one that is left to the browser. */
  comment(text: string): void {
    if (text === "$" || text === "$?" || text === "$!") this.total += 1
    this.#awaitsReason = text === "$!"
  }

  /** `data-rxi` replaces the call where a page may have no inline scripts. */
  template(attributes: Element["attributes"]): void {
    const digest = attributes["data-dgst"]
    if (this.#awaitsReason && digest === undefined) this.skipped += 1
    else if (this.#awaitsReason || "data-rxi" in attributes) this.#gaveUp(digest)
    this.#awaitsReason = false
  }

  script(text: string): void {
    for (const [, digest] of text.matchAll(clientRender)) this.#gaveUp(digest)
  }

  #gaveUp(digest: string | undefined): void {
    if (digest === undefined || !pageWords.intendedDigest.pattern.test(digest)) this.failed += 1
  }
}
