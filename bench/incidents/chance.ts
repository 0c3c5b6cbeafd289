import { sleep } from "../../src/testing/wait.ts"

export const chance = (share: number): boolean => Math.random() < share

export const oneOf = <T>(items: readonly T[]): T | undefined =>
  items[Math.floor(Math.random() * items.length)]

export const someId = (): number => 1 + Math.floor(Math.random() * 900)

/** Calls `act` at random times. Arrivals follow a schedule, so that late timers do not lower the rate. */
export async function repeat(
  perSecond: number,
  isStopped: () => boolean,
  act: () => Promise<unknown>,
): Promise<void> {
  for (let due = Date.now(); perSecond > 0 && !isStopped(); ) {
    void act()
    due -= (1_000 * Math.log(1 - Math.random())) / perSecond
    const wait = due - Date.now()
    if (wait > 0) await sleep(wait)
  }
}

/** All clients share one address here, so their versions tell them apart. */
export const someAgent = (product: string): string => `${product}/${100 + Math.floor(Math.random() * 20)}.0`

export const between = (from: number, to: number): number => from + Math.random() * (to - from)

/** Chooses in proportion to the weights. `point` is a random number from 0 to 1. */
export function weighted<T extends { readonly weight: number }>(
  items: readonly T[],
  point: number,
): T | undefined {
  let left = point * items.reduce((sum, { weight }) => sum + weight, 0)
  return items.find(({ weight }) => {
    left -= weight
    return left < 0
  })
}
