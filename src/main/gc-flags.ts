import { setFlagsFromString } from "node:v8"
import { savesMemory } from "../lib/small-server.ts"

/**
 * Lets the heap double before a full collection. V8's default for an idle process, 10 % of growth, costs half
 * a second of CPU time a minute with ten thousand applications.
 */
export function collectGarbageLess(): void {
  if (!savesMemory()) setFlagsFromString("--heap-growing-percent=100")
}
