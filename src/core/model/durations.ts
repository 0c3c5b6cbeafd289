/** Parts of the pattern for durations, which the schemas publish. */
export const number = "[0-9]+(?:\\.[0-9]+)?"
export const milliseconds = "ms|msecs?|[Mm]illis(?:econds?)?"
export const seconds = "[sS]|[Ss]ecs?|[Ss]econds?"
const longer = "m|[Mm]ins?|[Mm]inutes?|[hH]|[Hh]rs?|[Hh]ours?|[dD]|[Dd]ays?|[wW]|[Ww]eeks?"
const period = `${number} ?(?:${milliseconds}|${seconds}|${longer})`

export const durationPattern = `^${period}(?: ?${period})*$`

const factors = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 } as const

/**
 * `1h30m`, `90 minutes` → 5400000. The text must match the pattern; 0 is the only number that needs no unit.
 */
export function durationOf(written: string | number): number {
  const parts = String(written).matchAll(/([0-9.]+) ?([a-z]+)/gi)
  return Math.round([...parts].reduce((sum, [, count, unit = ""]) => sum + Number(count) * factorOf(unit), 0))
}

/** The length of a unit in milliseconds. */
export function factorOf(unit: string): number {
  const word = unit.toLowerCase()
  return factors[/^(ms|mil)/.test(word) ? "ms" : (word.charAt(0) as keyof typeof factors)]
}

/** 64_000 → `1m 4s`. */
export function formatDuration(ms: number): string {
  const s = Math.max(0, Math.round(ms / 1_000))
  if (s < 60) return ms < 10_000 && ms % 1_000 !== 0 ? `${Math.round(ms / 100) / 10}s` : `${s}s`
  if (s < 3_600) return s % 60 === 0 ? `${s / 60}m` : `${Math.floor(s / 60)}m ${s % 60}s`
  return `${Math.floor(s / 3_600)}h ${Math.floor((s % 3_600) / 60)}m`
}
