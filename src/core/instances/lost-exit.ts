import type { Exit } from "../state/events.ts"

/** A termination that does not count against the release. */
export const lostExit = (because: string): Exit => ({
  code: undefined,
  signal: undefined,
  because,
  lost: true,
})

export const lostWithEngine = lostExit("ended with a restart of the container engine")
