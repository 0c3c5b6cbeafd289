import type { RequiredColumn } from "../../core/migration/bridges.ts"
import type { DatabaseChange } from "../../core/migration/observation.ts"
import type { Bridge } from "../../core/model/bridge.ts"
import type { DatabaseScope } from "../../core/model/migration-trial.ts"

/**
 * `schema`: only small tables keep their rows. `probe`: the same, and any use of another table is noticed, or makes
 * the command fail.
 */
export type Extent = "whole" | "schema" | "probe"

/** A table with more bytes keeps no rows in a partial copy. The tables in which tools record migrations are smaller. */
export const smallTableBytes = 1024 ** 2

/** A smaller database is always copied as a whole, and its restore is rehearsed with all rows. */
export const smallBytes = 20 * 1024 ** 2

/** The live database of a region. Each method rejects with a reason that contains no value. */
export type Database = DatabaseScope & {
  readonly bytes: number
  readonly isEmpty: boolean
  /** The declared service that has it. */
  readonly service?: string | undefined
  /** The name of its copy on the disposable server, by the variables that lead to it. */
  readonly copies: ReadonlyMap<string, string>
  /** Copies it into the throwaway environment of this folder. Copies of one extent in one folder are equal. */
  readonly copy: (dir: string, extent: Extent, signal: AbortSignal) => Promise<DatabaseCopy>
  readonly bridge: (step: BridgeStep, bridges: readonly Bridge[], signal: AbortSignal) => Promise<void>
  /** It may write further files whose names begin with that of `file`. */
  readonly save: (file: string, signal: AbortSignal) => Promise<Saved>
  /** These two reject if a snapshot, or its restore in place, cannot work. They read no rows and take no locks. */
  readonly checkSnapshot: (signal: AbortSignal) => Promise<void>
  readonly checkRestore: (signal: AbortSignal) => Promise<void>
  /** Creates another database from a saved file, and returns its name. */
  readonly restoreBeside: (file: string, snapshot: string, context: RestoreContext) => Promise<string>
  /** Rejects unless a saved file can replace it. It changes nothing, and the application may be running. */
  readonly rehearse: (file: string, context: RestoreContext) => Promise<void>
  /** Makes other clients' writes wait, so that the replacement's `save` misses none of them. */
  readonly beginReplacement: (file: string, context: RestoreContext) => Promise<Replacement>
}

/**
 * `before` the migration, it makes the database fill the columns as soon as they exist, where that is possible.
 * `after` it, even if it has failed, it sets the defaults of the columns that need one.
 */
export type BridgeStep = "before" | "after"

/** What the rows of a copy have in a new column. `value` is SQL. */
export type SharedValue = { readonly value: string } | "differs" | "too-few-rows"

/** `content`: a hash that two saved databases share only if they hold the same data. */
export type Saved = { readonly scope: DatabaseScope; readonly content: string }

export type RestoreContext = {
  /** A private folder. */
  readonly scratch: string
  readonly report: (progress: string) => void
  /** Calls `load` with a throwaway folder that has the servers for copies, if this machine can provide one. */
  readonly tryOnCopy: (bytes: number, load: (dir: string) => Promise<boolean>) => Promise<void>
  readonly signal: AbortSignal
}

/** The database stays as it is unless `commit` resolves, or rejects with `UnknownOutcome`. */
export type Replacement = AsyncDisposable & {
  /** Saves what is about to be replaced. Absent if there is nothing. */
  readonly save: Database["save"] | undefined
  /** Builds the result and compares it with the snapshot, where no client can see it. */
  readonly prepare: () => Promise<void>
  readonly commit: () => Promise<void>
}

/** A commit has failed, and may have taken effect all the same. */
export class UnknownOutcome extends Error {}

/** `holder` tells apart the transactions that lock a table one after the other. */
export type Activity = {
  readonly isActive: boolean
  readonly locks: readonly { readonly name: string; readonly holder: string }[]
}

export type DatabaseCopy = AsyncDisposable & {
  /** The present use of the copy. Observing it does not delay the command. */
  readonly activity: () => Promise<Activity>
  readonly bridge: (step: BridgeStep, bridges: readonly Bridge[]) => Promise<void>
  readonly sharedValue: (column: RequiredColumn) => Promise<SharedValue>
  /**
   * Adds made-up rows to the column's table, before the command has added the column. A copy without `watchReads` adds
   * enough to meet each condition on one column that can be written with these constants.
   */
  readonly addRows: (column: RequiredColumn, constants: readonly string[]) => Promise<void>
  /**
   * Begins to record the command's statements, where the engine can. After the command, the result returns the columns
   * whose value may depend on something that those have read from the column's table. With
   * `thenServes`, the command is the application's start, and what it reads after its last write does not count.
   */
  readonly watchReads?: (
    columns: readonly RequiredColumn[],
    thenServes?: boolean,
  ) => Promise<() => Promise<readonly RequiredColumn[]>>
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

export const isExternal = ({ engine, service }: Database): boolean =>
  engine === "postgresql" && service === undefined
