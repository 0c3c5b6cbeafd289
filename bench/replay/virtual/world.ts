import { installCheapCompression } from "./compression.ts"
import { installVirtualHttpClient } from "./http-client.ts"
import { installInspectorThread } from "./inspector-thread.ts"
import { installVirtualNetwork } from "./network.ts"
import { seedRandomness } from "./random.ts"
import { installVirtualTime, inVirtualTime } from "./time.ts"

/** Prepares this process for `inVirtualWorld`. Its real timers are gone afterwards. */
export async function installVirtualWorld(): Promise<void> {
  await installInspectorThread()
  installCheapCompression()
  installVirtualHttpClient()
  installVirtualTime()
}

/** Runs one case from time zero, with an empty network and randomness that depends only on `seed` and `name`. */
export function inVirtualWorld<T>(
  seed: number,
  name: string,
  maxMs: number,
  act: () => Promise<T>,
): Promise<T> {
  installVirtualNetwork()
  seedRandomness(seed, name)
  return inVirtualTime(maxMs, act)
}
