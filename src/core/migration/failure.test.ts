import { expect, it } from "vitest"
import { causeOfFailure } from "./failure.ts"

it.for([
  ["KeyError: 'a secret'\ndone", "KeyError"],
  ["web │ KeyError: 'a secret'\nproxy │ exiting", "KeyError in its container web"],
  ["web │ stopped", undefined],
] as const)("names the exception and its container, but no value: %j", ([output, clause]) => {
  expect(causeOfFailure(output, [])).toEqual({ isCausedByRows: false, clause })
})
