import { domainToASCII } from "node:url"
import { factorOf, milliseconds, number, seconds } from "../core/model/durations.ts"

export { durationOf, durationPattern } from "../core/model/durations.ts"

/** Patterns of shares and sizes for the schema, with their conversions. */
export const sharePattern = `^${number} ?%$`
/** In a metric, `300M` could mean millions; the B or the i marks it as memory. */
export const amountPattern = `^${number} ?(?:%|pp|${milliseconds}|${seconds}|[KkMG](?:i|i?B))$`
export const perMinutePattern = `^(?=.*[1-9])${number} ?(?:/|per) ?(?:min|minute)$`
export const memoryPattern = `^(?=.*[1-9])${number} ?[MmGgTt](?:[Ii]?[Bb]|i)?$`
/** A smaller bare number could be meant as megabytes. */
export const leastBareBytes = 1024 ** 2

/** `5%` → 0.05; a bare number is a percentage. */
export const shareOf = (written: string | number): number => Number.parseFloat(String(written)) / 100

/** A canary's weights as fractions; a single one is the step before 100 %. */
export function weightsOf(canary: string | number | readonly (string | number)[]): readonly number[] {
  if (typeof canary === "object") return canary.map(shareOf)
  const first = shareOf(canary)
  return first < 1 ? [first, 1] : [first]
}

/** `5/min` → 5. */
export const perMinuteOf = (text: string): number => Number.parseFloat(text)

export type Amount = { readonly value: number; readonly relative: boolean }

/** `10%` is relative to the baseline; `0.2pp`, `20ms`, `300MB` are absolute, in fractions, ms, MB. */
export function amountOf(text: string): Amount {
  const found = /^([0-9.]+) ?(.*)$/.exec(text)
  const [value, unit = ""] = [Number(found?.[1] ?? 0), found?.[2]]
  if (unit === "%") return { value: value / 100, relative: true }
  if (unit === "pp") return { value: value / 100, relative: false }
  const isMemory = /^[KkMG](i|i?B)$/.test(unit)
  return { value: isMemory ? bytesOf(text) / 1024 ** 2 : value * factorOf(unit), relative: false }
}

const powers = { k: 1, m: 2, g: 3, t: 4 } as const

/** `256MB`, `256M`, `256Mi` → bytes: all are powers of 1024, as container engines read them. */
export function bytesOf(written: string | number): number {
  const [, count, unit] = /^([0-9.]+) ?([kmgt])?/i.exec(String(written)) ?? []
  const power = unit === undefined ? 0 : powers[unit.toLowerCase() as keyof typeof powers]
  return Math.round(Number(count) * 1024 ** power)
}

/** Host names as routers compare them: in lowercase and ASCII. An invalid one becomes empty. */
export const hostsOf = (written: string | readonly string[]): readonly string[] =>
  [written].flat().map((host) => domainToASCII(host))

/** A port or an address as `host:port`: a bare port listens on localhost, `:8101` on all interfaces. */
export function listenOf(written: string | number): string {
  const found = /^(?:(.*):)?([0-9]+)$/.exec(String(written))
  const hosts: Readonly<Record<string, string>> = { localhost: "127.0.0.1", "": "0.0.0.0", "*": "0.0.0.0" }
  const host = found?.[1] ?? "localhost"
  return `${hosts[host] ?? host}:${Number(found?.[2])}`
}
