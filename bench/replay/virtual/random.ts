import crypto from "node:crypto"
import { syncBuiltinESMExports } from "node:module"
import { RandomSite } from "../../../sim/random.ts"

/** Replaces the random sources of this process with sequences that depend only on the arguments. */
export function seedRandomness(seed: number, name: string): void {
  const [numbers, bytes] = [new RandomSite(seed, name), new RandomSite(seed, `${name} bytes`)]
  const randomBytes = (size: number): Buffer =>
    Buffer.from(Array.from({ length: size }, () => bytes.between(0, 255)))
  Math.random = () => numbers.draw()
  Object.assign(crypto, {
    randomBytes,
    randomUUID: () =>
      randomBytes(16)
        .toString("hex")
        .replace(/(.{8})(.{4}).(...).(...)/, "$1-$2-4$3-8$4-"),
  })
  syncBuiltinESMExports()
}
