import type { DatabaseScope, ProtectionGap } from "./migration-trial.ts"

/** An agent's findings about the protection of a region's next migration. */
export type ProtectionFindings = {
  readonly gaps: readonly ProtectionGap[]
  readonly databases: readonly DatabaseScope[]
  /** A database did not respond, or was restarted, which may explain the gaps. */
  readonly isUnreachable: boolean
  /** The check went as far as to run a release command or to save the data. */
  readonly hasRun: boolean
}

/** `postponed`: the server is working on data, which a check must not disturb. `unsupported`: its agent is older. */
export type ProtectionReport =
  | ({ readonly kind: "checked" } & ProtectionFindings)
  | { readonly kind: "postponed" }
  | { readonly kind: "unsupported" }

/** The entries of `accept` that do without one part of the protection. A region's name may follow. */
export const withoutEntries = {
  trial: "migration without trial",
  restore: "migration without restore",
} as const

/** Declared in advance, it lets every migration run with neither a trial nor a snapshot. */
export const unprotectedEntry = "migration unprotected"
