import { Type } from "typebox"

/** A quantity of Kubernetes, such as `500m`, `1.5Gi` or `1e9`. */
export const Quantity = Type.Unsafe<string | number>({
  type: ["string", "number"],
  pattern: "^[0-9]*\\.?[0-9]+([eE][+-]?[0-9]+|[numkMGTPE]|[KMGTPE]i)?$",
  description: "a quantity",
})

const factors: Readonly<Record<string, number>> = {
  "": 1,
  n: 1e-9,
  u: 1e-6,
  m: 1e-3,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  P: 1e15,
  E: 1e18,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  Pi: 2 ** 50,
  Ei: 2 ** 60,
}

export function quantityOf(written: string | number): number {
  const [, count = "", unit = ""] = /^([0-9.]+(?:[eE][+-]?[0-9]+)?)([a-zA-Z]*)$/.exec(String(written)) ?? []
  return Number(count) * (factors[unit] ?? Number.NaN)
}

/** Bytes as immunity.yaml writes them: there `M` is 1024², and a bare number is exact. */
export function memoryText(bytes: number): string | number {
  const megabytes = bytes / 2 ** 20
  if (!Number.isInteger(megabytes)) return Math.round(bytes)
  return megabytes % 1024 === 0 ? `${megabytes / 1024}Gi` : `${megabytes}Mi`
}

/** Seconds in the largest unit that has no fraction: 600 → `10m`. */
export function durationText(seconds: number): string {
  if (seconds > 0 && seconds % 3_600 === 0) return `${seconds / 3_600}h`
  return seconds > 0 && seconds % 60 === 0 ? `${seconds / 60}m` : `${seconds}s`
}
