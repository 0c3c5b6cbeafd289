// Reads which paths a development server forwards, from the forms that their manuals show.

import type { Project } from "./project.ts"
import { isTest } from "./source.ts"

/** `prefix` is undefined if the rule is no plain prefix, and empty for everything else. */
export type ProxyRule = {
  readonly prefix: string | undefined
  /** The host that it forwards to, where the file spells it out. */
  readonly host: string | undefined
  readonly strip: boolean
  readonly file: string
}

type Rule = Omit<ProxyRule, "file">
type Reader = readonly [file: RegExp, read: (text: string) => readonly Rule[]]

const unreadable: Rule = { prefix: undefined, host: undefined, strip: false }

const developmentServers: readonly Reader[] = [
  [/^(vite|vue|webpack|astro|rsbuild)\.config\.[cm]?[jt]s$/, (text) => proxyOption(withoutComments(text))],
  [/^(src\/)?proxy\.conf(ig)?\.(json|[cm]?js)$/, (text) => proxyEntries(blockAt(withoutComments(text), 0))],
  [/^src\/setupProxy\.js$/, () => [unreadable]],
  [/^package\.json$/, (text) => (/"proxy"\s*:\s*"https?:/.test(text) ? [unreadable] : [])],
]

/** The rules of the development server of the package in the project's root. */
export const developmentRules = (project: Project): readonly ProxyRule[] =>
  developmentServers.flatMap(([name, read]) =>
    project.files
      .filter((file) => name.test(file) && !isTest(file))
      .flatMap((file) => read(project.read(file) ?? "").map((rule) => ({ ...rule, file }))),
  )

function proxyOption(text: string): readonly Rule[] {
  const found = /\bproxy["']?\s*(?::\s*(\{)?|[,}])/.exec(text)
  if (!found) return []
  return found[1] ? proxyEntries(blockAt(text, found.index)) : [unreadable]
}

/** An object whose keys are paths, and whose values are a URL or options. */
function proxyEntries(object: string): readonly Rule[] {
  const rules: Rule[] = []
  const key = /(["'`])(\^?\/[^"'`\n]{0,200})\1\s*:\s*/g
  for (let found = key.exec(object); found; found = key.exec(object)) {
    const rest = object.slice(key.lastIndex)
    const value = rest.startsWith("{") ? blockAt(rest, 0) : (/^[^,\n]*/.exec(rest)?.[0] ?? "")
    key.lastIndex += value.length
    const rewrites = /\b(rewrite|pathRewrite)\b/.test(value)
    const strip = rewrites && /[,:]\s*(["'`])\/?\1/.test(value)
    rules.push({
      prefix: rewrites && !strip ? undefined : prefixOf(found[2] ?? ""),
      host: hostIn(value),
      strip,
    })
  }
  return rules.length > 0 || object.trim() === "" ? rules : [unreadable]
}

/** `/api`, from `/api/`, `^/api/.*` or `/api/*`. */
const prefixOf = (pattern: string): string | undefined =>
  /^\^?((?:\/[\w~-][\w.~-]*?)*)\/?(?:\.\*|\*{1,2})?$/.exec(pattern)?.[1]

const hostIn = (value: string): string | undefined => /\b(?:https?|wss?):\/\/([\w.-]+)/.exec(value)?.[1]

const withoutComments = (code: string): string =>
  code.replaceAll(/(^|\s)\/\/.*|^[ \t]*\/\*[\s\S]{0,2000}?\*\//gm, "")

/** The text between the first brace from this position on and the one that closes it. */
function blockAt(text: string, from: number): string {
  const start = text.indexOf("{", from)
  let depth = 0
  for (let at = start; start >= 0 && at < text.length; at++) {
    if (text[at] === "{") depth += 1
    else if (text[at] === "}" && --depth === 0) return text.slice(start + 1, at)
  }
  return ""
}
