export const capitalize = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1)

export const formatCount = (count: number): string => count.toLocaleString("en-US")

export const plural = (count: number, noun: string): string =>
  `${formatCount(count)} ${noun}${count === 1 ? "" : "s"}`

/** In UTC, with the date unless it is today. */
export function formatTime(at: number, now: number): string {
  const [day, clock = ""] = new Date(at).toISOString().split("T")
  const today = new Date(now).toISOString().startsWith(day ?? "")
  return `${today ? "" : `${day} `}${clock.slice(0, 8)} UTC`
}

export function formatDuration(ms: number): string {
  if (ms > 0 && ms < 1_000) return `${Math.ceil(ms)}ms`
  const seconds = Math.max(0, Math.round(ms / 1_000))
  const minutes = Math.floor(seconds / 60)
  if (minutes === 0) return `${seconds}s`
  if (minutes < 60) return `${minutes}m${seconds % 60 > 0 ? ` ${seconds % 60}s` : ""}`
  return `${Math.floor(minutes / 60)}h${minutes % 60 > 0 ? ` ${minutes % 60}m` : ""}`
}
