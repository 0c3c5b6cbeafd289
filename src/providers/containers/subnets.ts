import { randomInt } from "node:crypto"
import { readFileSync } from "node:fs"

/** An IPv4 range, with its first address as a number. */
export type Range = { readonly first: number; readonly size: number }

/** Room for 61 containers. Docker's own pools have room for only about 30 networks. */
const prefixLength = 26
const size = 2 ** (32 - prefixLength)
/** Proxies and frameworks often trust 172.16.0.0/12, of which Docker leaves out the first part. */
const pools: readonly Range[] = [
  { first: 0xac_10_80_00, size: 2 ** 15 },
  { first: 0x0a_d5_00_00, size: 2 ** 15 },
]

/** The subnets that overlap no route of this machine, each pool from a random start. */
export function* freeSubnets(taken: readonly Range[] = routedRanges()): Generator<string> {
  for (const pool of pools) {
    const count = pool.size / size
    for (let [i, start] = [0, randomInt(count)]; i < count; i++) {
      const first = pool.first + ((start + i) % count) * size
      if (!taken.some((range) => range.first < first + size && first < range.first + range.size))
        yield `${[24, 16, 8, 0].map((shift) => (first >>> shift) & 255).join(".")}/${prefixLength}`
    }
  }
}

/** Without default routes, of which a VPN may have two halves. */
export function routedRanges(table: string = readRoutes()): readonly Range[] {
  const numberOf = (hex = ""): number => Buffer.from(hex.padEnd(8, "0"), "hex").readUInt32LE()
  return table
    .split("\n")
    .slice(1)
    .map((line) => line.split("\t"))
    .map(([, destination, , , , , , mask]) => ({
      first: numberOf(destination),
      size: 2 ** 32 - numberOf(mask),
    }))
    .filter(({ size }) => size <= 2 ** 24)
}

function readRoutes(): string {
  try {
    return readFileSync("/proc/net/route", "utf8")
  } catch {
    // The engine runs in a virtual machine, and rejects a subnet that it uses itself.
    return ""
  }
}
