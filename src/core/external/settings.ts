import type { AnalysisSettings, Selectors } from "../state/external.ts"

export const intervalCount = ({ windowMs, intervalMs }: AnalysisSettings): number =>
  Math.floor(windowMs / intervalMs)

/** The judge limits the evidence of a single interval, so fewer than five could not prove a regression. */
export function settingsProblem(settings: AnalysisSettings): string | undefined {
  const { url, windowMs, intervalMs } = settings
  if (!/^https?:\/\/[^\s/@?#]+(\/[^\s?#]*)?$/.test(url))
    return "--prometheus must be an HTTP or HTTPS URL without credentials or a query, such as http://prometheus:9090"
  if (intervalMs < 1_000 || intervalMs > 300_000)
    return `--interval is ${intervalMs / 1_000}s; use a value from 1s to 5m`
  const count = intervalCount(settings)
  return count >= 5 && count <= 1_000
    ? undefined
    : `an analysis of ${windowMs / 1_000}s has ${count} intervals of ${intervalMs / 1_000}s, but needs 5 to 1,000; change its length or --interval`
}

export function selectorsProblem({ canary, baseline }: Selectors): string | undefined {
  for (const [side, text] of Object.entries({ canary, baseline }))
    if (!matchersOf(text))
      return `the ${side} selector ${JSON.stringify(text.slice(0, 100))} is invalid; use labels such as app=shop,version=v2 or pod=~"shop-.*"`
  return canary === baseline
    ? `both selectors are ${canary}; use a label that distinguishes the versions`
    : undefined
}

/** Converts `a=b,c=~"d.*"` to PromQL matchers. Values are quoted again, so they cannot alter a query. */
export function matchersOf(selector: string): readonly string[] | undefined {
  const text = selector.trim().replace(/^\{(.*)\}$/, "$1")
  const found = [
    ...text.matchAll(/\s*([a-zA-Z]\w*)\s*(=~|!~|!=|=)\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,"'{}=~]+))\s*(?:,|$)/gy),
  ]
  if (found.length === 0 || found.map(([all]) => all).join("") !== text) return undefined
  return found.map(
    ([, label, operator, quoted, bare]) =>
      `${label}${operator}${JSON.stringify(quoted?.replace(/\\(["\\])/g, "$1") ?? bare)}`,
  )
}
