import { randomInt } from "node:crypto"

/**
 * A port at which to publish a container. Docker's own choice counts up from the same port after each of its restarts,
 * so another container would get the address of a lost one while the router still sends requests there. The port is
 * odd, because Linux prefers even ones for outgoing connections. It may be taken, so the caller must try again.
 */
export const randomPort = (): number => 40_001 + 2 * randomInt(10_000)

/** For a container that is not created again: each attempt to start it takes the next port of this range. */
export const randomPortRange = (): string => `${randomPort()}-60999`
