import { readPage } from "../../core/responses/html-page.ts"
import type { ProbedResponse } from "../../core/responses/probe.ts"

const maxReferences = 300

/** Scripts turn such a link into a write, or its author has asked robots to keep away. */
const notFollowed =
  /\s(data-(turbo-)?(method|confirm|remote)|hx-(post|put|patch|delete)|onclick|download)\b|\bnofollow\b/i

/** The links and assets of a page that lead to the same host. Hidden links are left out, since they may be traps. */
export function referencesIn(
  html: string,
  page: URL,
): Pick<ProbedResponse, "links" | "assets" | "disallowed"> {
  const { references } = readPage(html)
  const baseTag = references.find(({ tag }) => tag === "base")
  const base = URL.parse((baseTag && attributeOf(baseTag.attributes, "href")) ?? "", page.href) ?? page
  const targetsOf = (isWanted: (tag: string, attributes: string) => boolean): readonly string[] => {
    const targets = references.flatMap(({ tag, attributes }) => {
      const written = isWanted(tag, attributes)
        ? attributeOf(attributes, tag === "a" || tag === "link" ? "href" : "src")
        : undefined
      const url = written ? URL.parse(written, base.href) : undefined
      return url?.host === page.host && url.protocol.startsWith("http") ? url.pathname + url.search : []
    })
    return [...new Set(targets)].slice(0, maxReferences)
  }
  const links = targetsOf((tag, attributes) => tag === "a" && !notFollowed.test(attributes))
  return {
    links,
    disallowed: targetsOf((tag) => tag === "a").filter(
      (target) => target !== page.pathname && !links.includes(target),
    ),
    assets: targetsOf(
      (tag, attributes) =>
        tag === "script" ||
        tag === "img" ||
        (tag === "link" && /stylesheet|modulepreload/i.test(attributeOf(attributes, "rel") ?? "")),
    ),
  }
}

function attributeOf(attributes: string, name: string): string | undefined {
  const [, ...values] = new RegExp(`\\s${name}=(?:"([^"]*)"|'([^']*)'|(\\S+))`, "i").exec(attributes) ?? []
  return values.find((value) => value !== undefined)?.replace(/&(amp|#0?38);/g, "&")
}

/** The targets that a robots.txt excludes for any crawler. A rule for the whole site marks a private one instead. */
export const disallowedBy = (text: string): readonly string[] =>
  text
    .split(/[\r\n]+/)
    .flatMap((line) => /^disallow\s*:\s*([/*][^\s#]{0,200})/i.exec(line.trim())?.[1] ?? [])
    .map((rule) => (rule.endsWith("$") ? rule.slice(0, -1) : `${rule}*`))
    .filter((pattern) => !/^\/?\**$/.test(pattern))
    .slice(0, 1_000)
