import type { Backend } from "./support/backend.ts"
import type { Address } from "./support/client.ts"
import type { Cleanup } from "./support/waiting.ts"

export type InstanceSetup = { readonly id: string; readonly address: string }

export type PoolSetup = {
  readonly name: string
  /** Percent; all weights together are 100. */
  readonly weight: number
  readonly instances: readonly InstanceSetup[]
}

/** The router's configuration. Times in milliseconds; the first pool is the stable one. */
export type Setup = {
  readonly pools: readonly PoolSetup[]
  /** Users are told apart by the cookie `user`, or not at all. */
  readonly sticky?: boolean
  readonly salt?: string
  readonly headerTimeout?: number
  readonly responseTimeout?: number
  readonly idleTimeout?: number
  readonly maxInFlight?: number
  readonly maxConnectionsPerAddress?: number
  readonly health?: {
    readonly path: string
    readonly interval: number
    readonly timeout: number
    readonly rise: number
    readonly fall: number
  }
  /**
   * An instance is ejected after `after` bad responses in a row, for `time`, and the n-th time for n times as
   * long.
   */
  readonly ejection?: { readonly after: number; readonly time: number }
  /** Requests in progress on a drained instance are ended after this time. */
  readonly drainDeadline?: number
  readonly workers?: number
  /** No commands will follow, so the configuration may be passed on the command line. */
  readonly alone?: boolean
  /** The limit of open files of the process. */
  readonly maxFiles?: number
  /** A file with the offset of the wall clock, in the format of libfaketime. */
  readonly clockFile?: string
}

/** A running router. */
export interface Site {
  readonly address: Address
  readonly pid: number
  /** Resolves once no new request uses the old setup. */
  apply(pools: readonly PoolSetup[], salt?: string): Promise<void>
  /** Resolves once the instance gets no new requests; those in progress have until the deadline. */
  drain(instance: string): Promise<void>
  /** Kills all its processes with SIGKILL and starts it again from its own saved state. */
  restart(): Promise<void>
  /** The processes that handle traffic, without the main one. */
  workers(): Promise<readonly number[]>
  /** Its metrics as text. */
  metrics(): Promise<string>
  /** The end of its output. */
  output(): string
  /** A program and its arguments that request a change, for a control plane that will be killed. */
  controlBy(pools: readonly PoolSetup[]): readonly string[]
}

export interface Product {
  readonly name: string
  /** The reason why the product is not available; undefined when it is. */
  missing(): Promise<string | undefined>
  open(setup: Setup, cleanup: Cleanup): Promise<Site>
  /** Items that the product cannot pass because it lacks a feature, with the name of the feature. */
  readonly lacks: Readonly<Record<string, string>>
}

/** The product and tools that an item is checked with. */
export type CheckContext = {
  readonly product: Product
  readonly cleanup: Cleanup
  /** The factor for time limits: 1, and more where other work shares the machine. */
  readonly patience: number
  open(setup: Setup): Promise<Site>
  /** One backend behind a router with short timeouts, shared by the items that need nothing else. */
  plain(): Promise<{ readonly site: Site; readonly backend: Backend }>
}

export type Item = {
  /** Its number in the checklist. */
  readonly id: string
  readonly title: string
  readonly check: (context: CheckContext) => Promise<void>
}
