import { pack, unpack } from "../../lib/packed.ts"
import type { Packed } from "../../ports/snapshots.ts"

/**
 * Keeps recently used values unpacked and packs the others, so that 10,000 idle applications fit in memory.
 */
export class StateCache {
  readonly #open = new Set<CacheSlot<unknown>>()
  readonly #maxSize: number

  /** `maxSize`: how many values stay unpacked; at least 1. */
  constructor(maxSize: number) {
    this.#maxSize = maxSize
  }

  /** Values must be immutable: they are only ever replaced. */
  slot<T>(value: T): CacheSlot<T> {
    return new CacheSlot(this.#evict, value)
  }

  readonly #evict = (place: CacheSlot<unknown>): void => {
    this.#open.add(place)
    for (const oldest of this.#open) {
      if (this.#open.size <= this.#maxSize) return
      this.#open.delete(oldest)
      // A value used since it was queued gets a second chance; the newest always stays.
      if (oldest === place || oldest.wasUsed()) this.#open.add(oldest)
      else oldest.close()
    }
  }
}

/**
 * One cached value. Borrowing it evicts no other, so that scanning all applications does not thrash the
 * cache.
 */
export class CacheSlot<T> {
  readonly #opened: (place: CacheSlot<unknown>) => void
  #value: { readonly now: T } | undefined
  #packed: Packed | undefined
  #used = false
  #borrowed = false

  constructor(opened: (place: CacheSlot<unknown>) => void, value: T) {
    this.#opened = opened
    this.#value = { now: value }
    opened(this)
  }

  get(): T {
    this.#used = true
    const current = this.peek()
    if (!this.#value) {
      this.#value = { now: current }
      this.#opened(this)
    }
    return current
  }

  /** Reads the value once and leaves it packed or unpacked, as it was. */
  peek(): T {
    return this.#value ? this.#value.now : (unpack(this.#packed ?? new Uint8Array()) as T)
  }

  set(value: T): void {
    const wasOpen = this.#value !== undefined && !this.#borrowed
    this.#borrowed = false
    this.#used = true
    this.#packed = undefined
    this.#value = { now: value }
    if (!wasOpen) this.#opened(this)
  }

  /** Keeps the value unpacked until `giveBack`. */
  borrow(): void {
    if (this.#value) return
    this.#value = { now: this.peek() }
    this.#borrowed = true
  }

  /** Replaces the value and keeps it unpacked until `giveBack`. */
  lend(value: T): void {
    if (this.#value && !this.#borrowed) return this.set(value)
    this.#packed = undefined
    this.#value = { now: value }
    this.#borrowed = true
  }

  /** Packs a borrowed value again; does nothing where it was not borrowed. */
  giveBack(): void {
    if (this.#borrowed) this.close()
  }

  /** Stores a value that is packed already. */
  setPacked(packed: Packed): void {
    this.#packed = packed
    this.#value = undefined
    this.#borrowed = false
  }

  /** Whether the value was used since the last call. */
  wasUsed(): boolean {
    const used = this.#used
    this.#used = false
    return used
  }

  close(): void {
    this.#borrowed = false
    if (this.#value) this.#packed ??= pack(this.#value.now)
    this.#value = undefined
  }
}
