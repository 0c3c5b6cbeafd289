import { it } from "vitest"
import { suiteOption } from "./suite-options.ts"

// A sweep tries one behavior on many inputs. The suite `extended` runs a sample of each, and the suite `sweeps`
// runs every case of the files that import this module.

export const isFullSweep = suiteOption("cases") === "all"

/** The items that `isInSample` chooses, or all of them in a full sweep. */
export const sampled = <T>(
  items: readonly T[],
  isInSample: (item: T, index: number) => boolean,
): readonly T[] => items.filter((item, index) => isFullSweep || isInSample(item, index))

/** Declares a test that only a full sweep has. It is left out, not skipped, since a skipped test fails CI. */
export function itInFullSweep(...[name, body]: [string, Parameters<typeof it>[2]]): void {
  if (isFullSweep) it(name, {}, body)
}
