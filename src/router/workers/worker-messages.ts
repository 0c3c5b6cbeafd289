import type { RouteTable } from "../../protocol/route-table.ts"
import type { HealthMarks } from "../control/health-checks.ts"
import type { Limits } from "../proxy/limits.ts"
import type { WantedListener } from "./listeners.ts"
import type { TlsFiles } from "./secure-server.ts"

/** Commands from the main process to a worker. Replies may arrive in any order. */
export type WorkerCommand =
  | {
      readonly verb: "begin"
      readonly limits: Limits
      readonly tls: TlsFiles | undefined
      /** The folder of the access logs. */
      readonly accessLogs: string | undefined
      /** The folder with the certificates of host names. */
      readonly certificates: string | undefined
      /** File descriptors of listening sockets that outlive the router. */
      readonly sockets: readonly number[]
      /**
       * Where the next router responds: when the main process is gone, serve until then, and finish the
       * in-flight requests. Undefined: end with the main process.
       */
      readonly successor: string | undefined
    }
  /**
   * Sets the current table: the worker opens its listeners and routes immediately, so that no client arrives
   * in between.
   */
  | {
      readonly verb: "join"
      readonly wanted: readonly WantedListener[]
      readonly routes: readonly RouteTable[]
    }
  | { readonly verb: "prepare"; readonly wanted: readonly WantedListener[] }
  | { readonly verb: "commit"; readonly routes: readonly RouteTable[] }
  | { readonly verb: "abandon" }
  | { readonly verb: "apply"; readonly routes: readonly RouteTable[] }
  | { readonly verb: "in-flight"; readonly instance: string }
  | { readonly verb: "weightless-for"; readonly instance: string }
  | { readonly verb: "hold"; readonly routes: readonly string[]; readonly forMs: number }
  | { readonly verb: "requests-on"; readonly instances: readonly string[] }
  | { readonly verb: "cut"; readonly instance: string }
  | { readonly verb: "mark"; readonly marks: HealthMarks }
  | { readonly verb: "instances" }
  | { readonly verb: "stats" }
  /**
   * Accepts no more clients, finishes its requests and responds with its last counters. `retiring`: other
   * workers serve in its place.
   */
  | { readonly verb: "drain"; readonly retiring: boolean }

export type WorkerRequest = { readonly id: number; readonly order: WorkerCommand }

export type WorkerReply =
  | { readonly id: number; readonly value: unknown }
  | {
      readonly id: number
      readonly refused: { readonly status: number; readonly code: string; readonly message: string }
    }
