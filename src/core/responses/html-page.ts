/** The parts of an HTML page that the default signals examine. */
export type Page = {
  /** Its text between tags, without scripts, code samples and hidden elements. */
  readonly texts: readonly string[]
  /** The text of `pre` elements, unless it is marked as code. */
  readonly preformatted: readonly string[]
  /** The attributes of its visible elements that refer to a URL. */
  readonly urls: readonly string[]
  /** The attributes of each `meta` and `link` element. */
  readonly head: readonly Attributes[]
  /** Its scripts, and its visible links, images and `link` and `base` elements, with their attributes as written. */
  readonly references: readonly Reference[]
  /** The names of its tags; an end tag begins with a slash. */
  readonly tags: ReadonlySet<string>
}

type Reference = { readonly tag: string; readonly attributes: string }

export type Attributes = Readonly<Record<string, string | undefined>>

const rawText = new Set(["script", "style", "textarea"])
const notShown = new Set(["code", "samp", "template", "noscript", "dialog", "svg"])
const withoutEnd = /^(area|base|br|col|embed|hr|img|input|link|meta|source|track|wbr|p|li|option|t[dhr])$/
const hidden = /\s(hidden|x-cloak|v-cloak)\b|display:\s?none|["'\s](hidden|d-none)["'\s]/
const url = /\s(?:href|src|action)=["']?([^"'\s]{1,300})/
const referring = new Set(["a", "img", "link", "script", "base"])
const maxAttributes = 2_000

/** Reads a page in one pass. It builds no tree, so nesting and malformed markup cost nothing extra. */
export function readPage(html: string): Page {
  const page = {
    texts: [] as string[],
    preformatted: [] as string[],
    urls: [] as string[],
    head: [] as Attributes[],
    references: [] as Reference[],
    tags: new Set<string>(),
  }
  const markup = /<!--|<(\/?)([a-z][a-z\d-]{0,40})(?![a-z\d-])([^<>]*)>/gi
  let skipped: { readonly name: string; depth: number } | undefined
  let isPreformatted = false
  let from = 0
  const addText = (to: number): void => {
    const text = skipped ? "" : html.slice(from, to).trim()
    if (text === "") return
    if (isPreformatted) page.preformatted.push(text)
    // A bracket shows the rest of an attribute that contained one, or a declaration.
    else if (!text.includes(">") || text.includes("<%")) page.texts.push(text)
  }
  for (let found = markup.exec(html); found; found = markup.exec(html)) {
    addText(found.index)
    const [, slash, written, allAttributes = ""] = found
    const name = written?.toLowerCase()
    const attributes = allAttributes.slice(0, maxAttributes)
    if (name !== undefined) page.tags.add(`${slash}${name}`)
    if (name !== undefined && referring.has(name) && !slash && !skipped && !hidden.test(attributes))
      page.references.push({ tag: name, attributes })
    if (name === "pre") isPreformatted = !slash
    if (name === undefined || (!slash && rawText.has(name)))
      markup.lastIndex = endOf(html, name === undefined ? "-->" : `</${name}\\s*>`, markup.lastIndex)
    else if (skipped) {
      if (name === skipped.name) skipped.depth += slash ? -1 : 1
      if (skipped.depth === 0) skipped = undefined
    } else if (!slash) {
      const isHidden = notShown.has(name) || hidden.test(attributes)
      if (name === "meta" || name === "link") page.head.push(attributesOf(attributes))
      if (!isHidden) page.urls.push(...(url.exec(attributes)?.slice(1) ?? []))
      else if (!withoutEnd.test(name) && !attributes.endsWith("/")) skipped = { name, depth: 1 }
    }
    from = markup.lastIndex
  }
  addText(html.length)
  return page
}

function endOf(html: string, pattern: string, from: number): number {
  const end = new RegExp(pattern, "gi")
  end.lastIndex = from
  return end.test(html) ? end.lastIndex : html.length
}

const attributesOf = (text: string): Attributes =>
  Object.fromEntries(
    [...text.matchAll(/\s([a-z-]{1,20})=(?:"([^"]*)"|'([^']*)'|(\S+))/gi)].map(([, name = "", ...values]) => [
      name.toLowerCase(),
      values.find((value) => value !== undefined)?.toLowerCase(),
    ]),
  )
