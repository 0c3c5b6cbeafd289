import { pageWords } from "../model/word-lists.ts"
import { type Page, urlOf } from "./html-page.ts"
import { maxGarbledLength } from "./json-traits.ts"
import { present, type Trait, type Traits } from "./traits.ts"

type Sign = {
  /** Completes "9 of 9 responses ...". */
  readonly description: string
  readonly isIn: (page: Page) => boolean
  /** The sign is compared only among the pages with Suspense boundaries. */
  readonly needsBoundaries?: true
}

const inText =
  (pattern: RegExp, maxLength: number) =>
  ({ texts }: Page): boolean =>
    texts.some((text) => text.length <= maxLength && pattern.test(text))

/** Signs of failed rendering, by the name under which they are stored. */
export const htmlSigns: Readonly<Record<string, Sign>> = {
  value: {
    description: "showed a value such as NaN, undefined or [object Object]",
    isIn: (page) =>
      inText(pageWords.garbled.pattern, maxGarbledLength)(page) ||
      inText(/^[$€£]?null$|<no value>|%!\w\(/, 200)(page),
  },
  url: {
    description: "linked to a URL with undefined, null or NaN in it",
    isIn: ({ elements }) =>
      elements.some((one) => /(^|\/)(undefined|null|NaN|\[object)($|[/.?\s])/.test(urlOf(one) ?? "")),
  },
  template: {
    description: "showed template syntax such as {{ name }}",
    isIn: inText(/\{\{\s?[\w.$]{1,60}\s?\}\}|\{%\s?\w|<%=|\$\{[\w.]{1,60}\}/, 300),
  },
  translation: {
    description: "showed a missing translation",
    isIn: inText(pageWords.translation.pattern, 300),
  },
  message: { description: "showed an error message", isIn: inText(pageWords.errorMessage.pattern, 200) },
  trace: {
    description: "showed a stack trace or a server's error",
    isIn: ({ texts, preformatted }) =>
      [...texts, ...preformatted].some((text) => pageWords.serverError.pattern.test(text.slice(0, 2_000))),
  },
  encoding: {
    description: "showed text in the wrong character encoding",
    isIn: inText(/\u00c3[\u00a0-\u00bf]|\u00e2(\u20ac|\u0080|\u201a\u00ac)|\ufffd/, 5_000),
  },
  boundary: {
    description: "had a React Suspense boundary that failed on the server",
    isIn: ({ boundaries }) => boundaries.failed > 0,
  },
  // A page's first boundary may be meant for the browser alone.
  boundaries: {
    description: "had none of their React Suspense boundaries rendered by the server",
    isIn: ({ boundaries: { total, failed, skipped } }) => total > 0 && failed + skipped >= total,
    needsBoundaries: true,
  },
  // Minifiers omit optional end tags, and then also that of the head.
  incomplete: {
    description: "ended in the middle of the page",
    isIn: ({ tags, isPartial }) =>
      !isPartial && tags.has("/head") && !tags.has("/body") && !tags.has("/html"),
  },
  blank: {
    description: "were blank pages",
    isIn: ({ texts, tags, isPartial }) =>
      !isPartial &&
      texts.length <= Number(tags.has("title")) &&
      (tags.has("body") || tags.has("title")) &&
      !["script", "img", "iframe", "svg", "input", "pre"].some((name) => tags.has(name)),
  },
}

export const htmlTraits = (page: Page): Traits => ({
  traits: Object.entries(htmlSigns).flatMap(([name, { isIn, needsBoundaries }]): readonly Trait[] =>
    isIn(page)
      ? [{ kind: "html", name, state: present, scope: needsBoundaries ? "boundaries" : "page" }]
      : [],
  ),
  scopes: page.boundaries.total > 0 ? ["page", "boundaries"] : ["page"],
})
