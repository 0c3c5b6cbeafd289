const slotBits = 17

/** Counts hashed keys in fixed memory. A key that loses its slot to another starts again from zero. */
export class Sightings {
  readonly #keys = new Int32Array(1 << slotBits)
  readonly #counts = new Uint8ClampedArray(1 << slotBits)

  count(key: number): number {
    const slot = key >>> (32 - slotBits)
    return this.#keys[slot] === key ? (this.#counts[slot] ?? 0) : 0
  }

  /** Returns the count including this sighting, up to 255. */
  add(key: number): number {
    const slot = key >>> (32 - slotBits)
    const count = this.count(key) + 1
    this.#keys[slot] = key
    this.#counts[slot] = count
    return count
  }

  /** Returns whether the key had been seen. */
  remove(key: number): boolean {
    if (this.count(key) === 0) return false
    this.#counts[key >>> (32 - slotBits)] = 0
    return true
  }
}

export function hashOf(text: string, seed = 0x811c9dc5): number {
  let hash = seed
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return combine(hash, text.length)
}

/** One key from two. */
export function combine(a: number, b: number): number {
  const mixed = Math.imul(Math.imul(a ^ (a >>> 15), 0x85ebca6b) + b, 0xc2b2ae35)
  return Math.imul(mixed ^ (mixed >>> 16), 0x9e3779b1)
}
