/**
 * Limits of the router. Times are in milliseconds and checked by a coarse tick, so up to a quarter second
 * late.
 */
export type Limits = {
  /** From the first byte of a request's head to its last. */
  readonly head: number
  /** For a client connection without a request. */
  readonly idle: number
  /** For an instance to accept a connection. */
  readonly connect: number
  /** From the request to the head of the response. */
  readonly answer: number
  /** A client disconnect counts as an instance failure after this time, and as a cancellation before. */
  readonly patience: number
  /** Between two bytes of a body, in either direction. */
  readonly between: number
  /** Between two bytes of a tunnel, in either direction. */
  readonly tunnel: number
  /** How long a client's input is discarded after the last response. */
  readonly linger: number
  /** How long an idle client may still send a request before the router closes its connection. */
  readonly goodbye: number
  /** The same for clients of a worker that is replaced: longer, since fewer are about to send then. */
  readonly retireIdle: number
  /** How long a replaced worker may finish its requests. */
  readonly retire: number
  /** For an idle connection to an instance; below 5s, after which many servers close it. */
  readonly upstreamIdle: number
  /** How long an instance gets no requests after its first ejection; n times as long after the n-th. */
  readonly ejection: number
  /** Successive connection errors until an ejection. */
  readonly ejectAfter: number
  /**
   * Successive 5xx responses until an ejection; 0: never. Off during a rollout, since a release without its
   * worst instance would look better to the judge than it is.
   */
  readonly ejectAfter5xx: number
  /** How long the router may finish its requests when it is asked to exit. */
  readonly drain: number
  /** How long a tunnel stays open on an instance without weight. */
  readonly drainTunnel: number
  /** How long an event stream stays open on an instance without weight. */
  readonly drainStream: number
  /** How long any other response may take on an instance without weight. */
  readonly drainRequest: number
  /** Maximum connections of all clients. */
  readonly mostClients: number
  /** Maximum connections from one client address. */
  readonly mostClientsPerAddress: number
  /** Maximum bytes in the head of a request. */
  readonly mostHead: number
  readonly mostFields: number
  /** Maximum concurrent requests on a client's HTTP/2 connection. */
  readonly maxStreams: number
  /** Maximum requests that such a connection may reset at once; it regains a tenth per second. */
  readonly maxResets: number
  /** Disk space for the access log of one application; 0 turns the log off. */
  readonly accessLogMegabytes: number
  /** Maximum in-flight requests on one instance. */
  readonly mostInFlight: number
  /** Maximum endpoints of one route that are counted; 0 turns off counting by endpoint and by client. */
  readonly maxEndpoints: number
  /** Maximum wrong passwords for one route from one address in a minute; 0 turns the limit off. */
  readonly maxPasswordAttempts: number
  /** Maximum requests of one route that wait for a swap. */
  readonly mostHeld: number
  readonly mostIdle: number
  readonly mostMirrored: number
  readonly tick: number
}

const day = 86_400_000

export const defaultLimits: Limits = {
  head: 10_000,
  idle: 75_000,
  connect: 2_000,
  answer: 60_000,
  patience: 5_000,
  between: 60_000,
  tunnel: 3_600_000,
  linger: 2_000,
  goodbye: 1_000,
  retireIdle: 10_000,
  retire: 600_000,
  upstreamIdle: 4_000,
  ejection: 30_000,
  ejectAfter: 5,
  ejectAfter5xx: 0,
  drain: 10_000,
  drainTunnel: day,
  drainStream: day,
  drainRequest: day,
  mostClients: 10_000,
  mostClientsPerAddress: 10_000,
  mostHead: 32 * 1024,
  mostFields: 128,
  maxStreams: 128,
  maxResets: 1_000,
  accessLogMegabytes: 32,
  mostInFlight: 1_024,
  maxEndpoints: 300,
  maxPasswordAttempts: 10,
  mostHeld: 1_024,
  mostIdle: 128,
  mostMirrored: 64,
  tick: 250,
}
