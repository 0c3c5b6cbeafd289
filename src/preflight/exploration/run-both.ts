import { memoryNeeded } from "../../core/model/job-memory.ts"
import { freeBytes } from "../../lib/free-memory.ts"

/** Two browsers, and as much again for the two releases and their services. */
const memoryForBoth = 4 * memoryNeeded("exploration")

/**
 * Runs two releases with their browsers: at the same time if `free` bytes are enough, or else in turn. It rejects only
 * when neither is running, so that no environment outlives its folder.
 */
export async function runBoth<Result>(
  first: () => Promise<Result>,
  second: () => Promise<Result>,
  free: number = freeBytes(),
): Promise<readonly [Result, Result]> {
  if (free < memoryForBoth) return [await first(), await second()]
  const runs = [first(), second()] as const
  await Promise.allSettled(runs)
  return Promise.all(runs)
}
