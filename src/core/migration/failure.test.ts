import { expect, it } from "vitest"
import { causeOfFailure } from "./failure.ts"

it.for([
  ["KeyError: 'a secret'\ndone", "KeyError"],
  ["web │ KeyError: 'a secret'\nproxy │ exiting", "KeyError in its container web"],
  ["web │ stopped", undefined],
  [
    "CommandError: Conflicting migrations detected; multiple leaf nodes in the migration graph: (0002_b, 0002_c in shop).\nTo fix them run",
    "CommandError: two migrations follow the same one, and need a migration that merges them",
  ],
  [
    "web │ CommandError: Cannot find a migration matching '0007' from app 'shop'.",
    "CommandError in its container web: it needs a migration that is not in the commit",
  ],
  [
    "InconsistentMigrationHistory: Migration shop.0002 is applied before its dependency shop.0001",
    "a migration that has run already depends on one that has not",
  ],
  ["CommandError: the customer Ana has no address", "CommandError"],
] as const)("names the exception and its container, but no value: %j", ([output, clause]) => {
  expect(causeOfFailure(output, [])).toEqual({ isCausedByRows: false, clause })
})
