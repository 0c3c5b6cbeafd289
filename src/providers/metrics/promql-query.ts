import { writingsOf } from "../../core/model/selector.ts"
import type { MetricQuery } from "../../ports/metrics.ts"

/**
 * The query with the cohort's instances and the interval's length; its bucket bounds match every notation.
 */
export function fillIn(query: string, { cohort, from, to }: MetricQuery): string {
  const ids = cohort.instances.map((id) => {
    if (!/^[A-Za-z0-9_.:/-]+$/.test(id))
      throw new Error(`the instance id ${JSON.stringify(id)} contains characters that are unsafe in a query`)
    return literal(id)
  })
  // In a group, so that text beside the placeholder applies to each id.
  const anyOf = ids.length === 1 ? ids.join() : `(?:${ids.join("|")})`
  const window = `${Math.max(1, Math.ceil((to - from) / 1_000))}s`
  return query
    .replace(bounds, anyWriting)
    .replace(
      /(!?)=(\s*["'`])\$\{instance\}/g,
      (_, not: string, quote: string) => `${not === "" ? "=~" : "!~"}${quote}\${instance}`,
    )
    .replace(/\$\{instance\}/g, anyOf)
    .replace(/\$\{window\}/g, window)
}

/** Functions whose result has the unit of their argument. */
const keepsUnit =
  /^(sum|avg|min|max|quantile|topk|bottomk|increase|(sum|avg|min|max|last|quantile)_over_time)$/

/**
 * The metric that determines the unit of a query's result; empty if it calculates another quantity, such as a
 * ratio.
 */
export function measuredBy(query: string): string {
  const bare = query
    .replace(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`/g, "")
    .replace(/\{[^}]*\}|\[[^\]]*\]|\b(by|without)\s*\([^)]*\)/g, " ")
  const words = [...bare.matchAll(/([a-zA-Z_:][\w:]*)\s*(\(?)/g)]
  const names = words.flatMap(([, name = "", call]) => (call === "" ? [name] : []))
  const others = words.some(([, name = "", call]) => call !== "" && !keepsUnit.test(name))
  return names.length === 1 && !others && !/[-+*/%^]/.test(bare) ? (names[0] ?? "") : ""
}

/** `le="1"`, also of several: `le=~"0.5|1"`. */
const bounds = /\b(le|quantile)(\s*)(=~|!~|!=|=)(\s*)(["'`])([\d.e+|-]+)\5/g

/** Prometheus 3 stores the bound 1 as `1.0`, other systems as the client wrote it. */
function anyWriting(
  all: string,
  label: string,
  before: string,
  operator: string,
  after: string,
  quote: string,
  value: string,
): string {
  const queried = value.split("|")
  if (queried.some((text) => !Number.isFinite(Number(text)) || text === "")) return all
  const texts = new Set(queried.flatMap((text) => [text, ...writingsOf(Number(text))]))
  const anyOf = [...texts].map(literal).join("|")
  return `${label}${before}${operator.startsWith("!") ? "!~" : "=~"}${after}${quote}${anyOf}${quote}`
}

/** A character class instead of a backslash, since it means the same in every kind of PromQL string. */
export const literal = (text: string): string => text.replace(/[.+]/g, "[$&]")

/** Prometheus 3 takes names of any characters, in quotes. */
export const wordOf = (name: string): string =>
  /^[a-zA-Z_:][\w:]*$/.test(name) ? name : JSON.stringify(name)
