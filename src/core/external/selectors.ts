import type { Selectors } from "../state/external.ts"

export type Matcher = { readonly label: string; readonly operator: string; readonly value: string }

/** A selector without any label, such as `2.0`: the source finds the label that has this value. */
export const isVersionName = (selector: string): boolean => /^[A-Za-z0-9][\w.:/@+-]{0,199}$/.test(selector)

export function selectorsProblem({ canary, baseline }: Selectors): string | undefined {
  for (const [side, text] of Object.entries({ canary, baseline }))
    if (!isVersionName(text) && !matchersOf(text))
      return `the ${side} selector ${JSON.stringify(text.slice(0, 100))} is invalid; use a version such as 2.0, or labels such as app=shop,version=v2 or pod=~"shop-.*"`
  if (isVersionName(canary) !== isVersionName(baseline))
    return `the selectors ${canary} and ${baseline} are a version and labels; use two versions, or labels for both`
  return canary === baseline
    ? `both selectors are ${canary}; use a label that distinguishes the versions`
    : undefined
}

/** Reads `a=b,c.d=~"e.*"`; undefined if it is invalid. */
export function matchersOf(selector: string): readonly Matcher[] | undefined {
  const text = selector.trim().replace(/^\{(.*)\}$/, "$1")
  const found = [
    ...text.matchAll(
      /\s*("?)([a-zA-Z][\w.]*)\1\s*(=~|!~|!=|=)\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,"'{}=~]+))\s*(?:,|$)/gy,
    ),
  ]
  if (found.length === 0 || found.map(([all]) => all).join("") !== text) return undefined
  return found.map(([, , label = "", operator = "", quoted, bare = ""]) => ({
    label,
    operator,
    value: quoted?.replace(/\\(["\\])/g, "$1") ?? bare,
  }))
}
