import { pointOf } from "./hash-point.ts"
import { sha256Point } from "./sha256-point.ts"

/** A point in [0, 1) that is determined by salt and key; the points of many keys are evenly spread. */
export type SelectionFunction = (salt: string, key: string) => number

/** Every selection by its name in the table: one file and one entry each. */
export const selections = { hash: pointOf, sha256: sha256Point } as const satisfies Readonly<
  Record<string, SelectionFunction>
>
