import { setFlagsFromString } from "node:v8"

/** Adapts the garbage collector to a process in which almost every object dies with its request. */
export function tuneGarbageCollector(): void {
  // Little survives, so waking more threads costs more than they save and delays users on a busy machine.
  setFlagsFromString("--no-parallel-scavenge")
  // After one burst of requests, V8 would allocate some of their objects in the old generation for good.
  setFlagsFromString("--no-allocation-site-pretenuring")
}
