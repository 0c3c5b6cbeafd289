import { setTimeout as sleep } from "node:timers/promises"

/** A failed item, with the observation as its message. */
export class Broken extends Error {}

/** Throws `otherwise` unless the condition holds. */
export function must(isSo: boolean | undefined, otherwise: string): asserts isSo {
  if (!isSo) throw new Broken(otherwise)
}

/** Polls for at most `ms` milliseconds; returns whether the condition became true. */
export async function becomes(condition: () => boolean | Promise<boolean>, ms = 10_000): Promise<boolean> {
  const deadline = performance.now() + ms
  for (;;) {
    if (await condition()) return true
    if (performance.now() > deadline) return false
    await sleep(5)
  }
}

/** Like `becomes`, but throws when the condition stays false. */
export async function soon(
  what: string,
  condition: () => boolean | Promise<boolean>,
  ms = 10_000,
): Promise<void> {
  if (!(await becomes(condition, ms))) throw new Broken(`waited ${ms} ms in vain for: ${what}`)
}

/** Started resources, which are ended in reverse order. */
export class Cleanup {
  readonly #ends: (() => unknown)[] = []

  add(end: () => unknown): void {
    this.#ends.push(end)
  }

  async run(): Promise<void> {
    for (const end of this.#ends.splice(0).reverse()) await end()
  }
}
