/** Keeps at least the `size` entries that were used last, and at most twice as many. */
export class RecentMap<V> {
  readonly #size: number
  #current = new Map<number, V>()
  #previous = new Map<number, V>()

  constructor(size: number) {
    this.#size = size
  }

  get(key: number): V | undefined {
    const current = this.#current.get(key)
    if (current !== undefined) return current
    const previous = this.#previous.get(key)
    return previous === undefined ? undefined : this.set(key, previous)
  }

  set(key: number, value: V): V {
    if (this.#current.size >= this.#size) {
      this.#previous = this.#current
      this.#current = new Map()
    }
    this.#current.set(key, value)
    return value
  }
}
