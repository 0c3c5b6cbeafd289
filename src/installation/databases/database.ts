import type { DatabaseChange } from "../../core/migration/observation.ts"
import type { Snapshot } from "../../core/model/migration-trial.ts"

/**
 * `schema`: only small tables keep their rows. `probe`: the same, and any use of another table is noticed, or makes
 * the command fail.
 */
export type Extent = "whole" | "schema" | "probe"

/** A table with more bytes keeps no rows in a partial copy. The tables in which tools record migrations are smaller. */
export const smallTableBytes = 1024 ** 2

/** The live database of a region. Each method rejects with a reason that contains no value. */
export type Database = Snapshot["databases"][number] & {
  readonly bytes: number
  readonly isEmpty: boolean
  /** Copies it into the throwaway environment of this folder. */
  readonly copy: (dir: string, extent: Extent, signal: AbortSignal) => Promise<DatabaseCopy>
  readonly save: (file: string, signal: AbortSignal) => Promise<void>
  /** Creates another database from a saved file, and returns its name. */
  readonly restoreBeside: (file: string, snapshot: string, signal: AbortSignal) => Promise<string>
  /** Makes other clients' writes wait, so that `save` misses none of them. */
  readonly beginReplacement: (signal: AbortSignal) => Promise<Replacement>
}

/** Without a `commit` that resolves, the database stays as it is. */
export type Replacement = AsyncDisposable & { readonly commit: (file: string) => Promise<void> }

/** `holder` tells apart the transactions that lock a table one after the other. */
export type Activity = {
  readonly isActive: boolean
  readonly locks: readonly { readonly name: string; readonly holder: string }[]
}

export type DatabaseCopy = AsyncDisposable & {
  /** The present use of the copy. Observing it does not delay the command. */
  readonly activity: () => Promise<Activity>
  /** Compares it with its first state, once the command has ended. */
  readonly compare: () => Promise<DatabaseChange>
}

/** Adds the tables that refer to an omitted one, whose rows would violate their foreign keys. */
export function withReferrers(
  large: readonly string[],
  references: readonly { readonly from: string; readonly to: string }[],
): readonly string[] {
  const omitted = new Set(large)
  const referrers = Map.groupBy(references, ({ to }) => to)
  for (const name of omitted) for (const { from } of referrers.get(name) ?? []) omitted.add(from)
  return [...omitted]
}

export const quoted = (identifier: string): string => `"${identifier.replaceAll('"', '""')}"`
