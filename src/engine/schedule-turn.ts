import { fractionOf } from "../core/model/chance.ts"
import type { AppName } from "../core/model/ids.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import type { Clock } from "../ports/clock.ts"
import { backOff } from "./back-off.ts"
import { type Pace, untilNextCheck } from "./dependencies.ts"

/** The result of one turn of an application's loop. */
export type Turn = {
  readonly isFirst: boolean
  /** A command was sent. */
  readonly acted: boolean
  /** Work is in progress that is not waiting for an operator. */
  readonly isActive: boolean
  readonly took: Duration
  /** Failed turns in a row with the same cause. */
  readonly failures: number
  /** When the rules next act without an event. */
  readonly wakeAt: Instant | undefined
}

/** `mayBeLate`: the next turn can use the coarse timer that idle applications share. */
export type Pause = { readonly duration: Duration; readonly mayBeLate: boolean }

/** The longest pause until the next turn; a stored event or a change on a server ends it earlier. */
export function pauseAfter(
  turn: Turn,
  app: AppName,
  pace: Pace,
  idleInterval: Duration,
  clock: Pick<Clock, "now">,
): Pause {
  const { isFirst, acted, isActive, took, failures, wakeAt } = turn
  // A failed command is not repeated at once.
  const shortest = failures > 0 ? pace.busy : untilNextCheck(pace, took)
  if (acted) return { duration: shortest, mayBeLate: false }
  // The first pause is a share of the usual one, which spreads the applications over time.
  const usual = isActive ? pace.idle : idleInterval * (isFirst ? fractionOf(app) : 1)
  const untilRetry = failures > 0 ? retryDelay(app, failures, pace) : Number.POSITIVE_INFINITY
  const untilWake = wakeAt === undefined ? Number.POSITIVE_INFINITY : wakeAt - clock.now()
  const duration = Math.max(shortest, Math.min(usual, untilRetry, untilWake))
  return { duration, mayBeLate: !isActive && duration === usual && untilWake >= usual + pace.idle }
}

export const retryDelay = (app: AppName, failures: number, { idle }: Pace): Duration =>
  backOff(app, failures, { first: idle, longest: idle * 1_024 })
