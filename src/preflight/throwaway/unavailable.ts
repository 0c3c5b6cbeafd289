/** The environment was not started. The message says what to install. */
export class ThrowawayUnavailable extends Error {}
