import type { Exit } from "../state/events.ts"

/** A termination that does not count against the release. */
export const lostExit = (because: string): Exit => ({
  code: undefined,
  signal: undefined,
  because,
  lost: true,
})

/** The exits of instances that something outside them has ended. */
export const lostTo = {
  engine: lostExit("ended with a restart of the container engine"),
  reboot: lostExit("ended with a restart of its server"),
  command: lostExit("was stopped by a docker command"),
} as const
