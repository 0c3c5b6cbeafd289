/** Groups thousands: `1,204`. */
export function formatCount(n: number): string {
  const whole = String(Math.round(n))
  return whole.length < 4 ? whole : whole.replace(/\B(?=(\d{3})+$)/g, ",")
}

/** Three significant digits without an exponent: `0.004`, `8.1`, `123`. */
export function formatNumber(n: number): string {
  if (n === 0 || !Number.isFinite(n)) return String(n)
  if (Math.abs(n) >= 100) return formatCount(n)
  const decimals = Math.min(8, Math.max(0, 2 - Math.floor(Math.log10(Math.abs(n)))))
  return String(Number(n.toFixed(decimals)))
}

/** Formats a fraction: `8.1%`, `0.04%`. */
export function formatPercent(fraction: number): string {
  const n = fraction * 100
  if (n === 0) return "0%"
  const decimals = n >= 1 ? 1 : Math.min(8, 1 - Math.floor(Math.log10(Math.abs(n))))
  return `${Number(n.toFixed(decimals))}%`
}

export const formatMilliseconds = (ms: number): string => `${formatNumber(ms)}ms`

/** The short name of a quantile: `p95`, `p99.9`. */
export const quantileName = (q: number): string => `p${Number((q * 100).toFixed(3))}`

/** `1 request`, `1,204 requests`. */
export const countOfNoun = (n: number, noun: string): string =>
  `${formatCount(n)} ${noun}${n === 1 ? "" : "s"}`

/** For instance `a, b, c and 2 more`. */
export const listOf = (names: readonly string[], max = 3): string =>
  names.slice(0, max).join(", ") + (names.length > max ? ` and ${names.length - max} more` : "")
