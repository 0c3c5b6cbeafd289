/** A moment: milliseconds since the Unix epoch, as read from an injected clock. */
export type Instant = number

/** A length of time in milliseconds. Never negative. */
export type Duration = number

/** `16:00:05 UTC` */
export const formatTime = (at: Instant): string =>
  // biome-ignore lint/style/noRestrictedGlobals: it formats the given time, and reads no clock.
  `${new Date(at).toISOString().slice(11, 19)} UTC`
