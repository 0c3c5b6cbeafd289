import { requestWords } from "../../core/model/word-lists.ts"
import { type Element, type Page, urlOf } from "../../core/responses/html-page.ts"
import type { ProbedResponse } from "../../core/responses/probe.ts"

const maxReferences = 300
/** Every reference is resolved against the base, so a long one would take quadratic time. */
const maxBaseLength = 2_000

/** The links and assets of a page that lead to the same host. Hidden links are left out, since they may be traps. */
export function referencesIn(
  { elements }: Page,
  page: URL,
): Pick<ProbedResponse, "links" | "assets" | "disallowed"> {
  const written = elements.find(({ tag }) => tag === "base")?.attributes.href ?? ""
  const base = URL.parse(written.slice(0, maxBaseLength), page.href) ?? page
  const targetsOf = (isWanted: (element: Element) => boolean): readonly string[] => {
    const targets = new Set<string>()
    for (const reference of elements.filter(isWanted).map(urlOf)) {
      const url = reference && targets.size < maxReferences ? URL.parse(reference, base.href) : undefined
      if (url?.host === page.host && url.protocol.startsWith("http")) targets.add(url.pathname + url.search)
    }
    return [...targets]
  }
  const links = targetsOf((element) => element.tag === "a" && isFollowed(element))
  return {
    links,
    disallowed: targetsOf(({ tag }) => tag === "a").filter(
      (target) => target !== page.pathname && !links.includes(target),
    ),
    assets: targetsOf(
      ({ tag, attributes }) =>
        tag === "script" ||
        tag === "img" ||
        (tag === "link" && /stylesheet|modulepreload/i.test(attributes.rel ?? "")),
    ),
  }
}

const isFollowed = ({ attributes }: Element): boolean =>
  !Object.entries(attributes).some(
    ([name, value]) =>
      requestWords.actionAttribute.pattern.test(name) || /\bnofollow\b/i.test(`${name} ${value}`),
  )
