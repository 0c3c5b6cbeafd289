import { setFlagsFromString } from "node:v8"
import { savesMemory } from "../lib/small-server.ts"

/**
 * Lets the heap grow by a third before a full collection. With ten thousand applications, V8's default for an idle
 * process, 10% of growth, costs half a second of CPU time a minute, and each further 10% takes 25 MB of memory.
 */
export function collectGarbageLess(): void {
  if (!savesMemory()) setFlagsFromString("--heap-growing-percent=33")
}
