import { type Handler, Parser } from "htmlparser2"
import { type Element, type Page, urlOf } from "../../core/responses/html-page.ts"
import { BoundaryMarkers } from "./boundary-markers.ts"

/** The parser searches its open elements at every tag, so only a limit keeps its time linear. Chromium has the same. */
const maxDepth = 512

/** Reads a page in one pass, without building a tree. */
export function readPage(html: string): Page {
  const reader = new PageReader()
  new Parser(reader).end(html)
  return reader
}

class PageReader implements Page, Partial<Handler> {
  readonly texts: string[] = []
  readonly preformatted: string[] = []
  readonly elements: Element[] = []
  readonly tags = new Set<string>()
  readonly boundaries = new BoundaryMarkers()
  isPartial = false
  #parser: Parser | undefined
  /** For each open element, the list that receives its text; undefined if it is not shown. */
  readonly #open: (string[] | undefined)[] = [this.texts]
  /** The parser reports a text with character references in pieces. */
  #text = ""
  #isInScript = false

  onparserinit(parser: Parser): void {
    this.#parser = parser
  }

  onopentagname(tag: string): void {
    this.#endText()
    this.tags.add(tag)
    this.#isInScript = tag === "script"
    this.#open.push(this.#open.at(-1))
    this.isPartial ||= this.#open.length > maxDepth
    if (this.isPartial) this.#parser?.pause()
  }

  onopentag(tag: string, attributes: Element["attributes"]): void {
    if (tag === "template") this.boundaries.template(attributes)
    if (!this.#open.at(-1)) return
    const element = { tag, attributes }
    const isShown = !isHidden(element)
    if (isShown && (tag === "meta" || urlOf(element) !== undefined)) this.elements.push(element)
    if (!isShown || withoutProse.has(tag)) this.#open[this.#open.length - 1] = undefined
    else if (tag === "pre") this.#open[this.#open.length - 1] = this.preformatted
  }

  onclosetag(tag: string, isImplied: boolean): void {
    this.#endText()
    if (!isImplied) this.tags.add(`/${tag}`)
    this.#open.pop()
    this.#isInScript = false
  }

  ontext(text: string): void {
    if (this.#isInScript) this.boundaries.script(text)
    else if (this.#open.at(-1)) this.#text += text
  }

  oncomment(text: string): void {
    this.boundaries.comment(text)
    this.#endText()
  }

  onend(): void {
    this.#endText()
  }

  #endText(): void {
    const text = this.#text.trim()
    if (text !== "") this.#open.at(-1)?.push(text)
    this.#text = ""
  }
}

const withoutProse: ReadonlySet<string> = new Set(
  "script style textarea code samp template noscript noembed noframes iframe dialog svg".split(" "),
)

const hidingStyle = /display:\s{0,9}none|visibility:\s{0,9}hidden/i
const hidingClass = /(?:^|\s)(?:hidden|d-none)(?:\s|$)/
/** Tailwind's and Bootstrap's classes that show an element on some screens, unlike those for a state such as `hover`. */
const showingClass =
  /(?:^|\s)(?:@?(?:max-)?(?:sm|md|lg|\d?xl):!?|d-(?:sm|md|lg|x?xl)-)(?:block|inline|flex|grid|table|contents)/
/** React streams the parts of a page in hidden elements, which a script then moves into place. */
const streamedPart = /S:[\da-f]{1,8}$/

function isHidden({ attributes }: Element): boolean {
  const { hidden, id = "", style = "", class: classes = "" } = attributes
  return (
    (hidden !== undefined && !streamedPart.test(id)) ||
    "x-cloak" in attributes ||
    "v-cloak" in attributes ||
    hidingStyle.test(style) ||
    (hidingClass.test(classes) && !showingClass.test(classes))
  )
}
