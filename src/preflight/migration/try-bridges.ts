import { type RequiredColumn, requiredColumns, withBridges } from "../../core/migration/bridges.ts"
import { byName, type DatabaseChange } from "../../core/migration/observation.ts"
import type { TrialEvidence } from "../../core/migration/summarize.ts"
import { type Bridge, isBridgeValue, sqlTableOf } from "../../core/model/bridge.ts"
import type { DatabaseCopy, SharedValue } from "../../data/engines/database.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Constants } from "./constants.ts"
import type { Hooks, Run } from "./run-on-copies.ts"

type Result = Pick<TrialEvidence, "databases" | "bridges" | "notBridged">

type Reading = SharedValue | "unreadable"

type Context = {
  /** Runs the command on new copies, like the first time. */
  readonly runAgain: (hooks: Hooks) => Promise<Run>
  /** The command is the start of the application, which ends with its health checks. */
  readonly thenServes: boolean
  readonly engineOf: (database: string) => Bridge["engine"]
  readonly constantsNear: (columns: readonly string[]) => Promise<Constants>
  readonly isSecret: (value: string) => boolean
  readonly report: (progress: string) => void
  readonly signal: AbortSignal
}

const reasons = {
  differs: "its rows get different values",
  read: "the migration reads other columns of its table, so its value may depend on the row",
  "too-few-rows": "its table has too few rows to show the value",
  unreadable: "its values could not be read",
  unfit: "its value is secret, binary, too long, or has a backslash or a line break",
  unsteady: "it gets another value each time that the migration runs",
} as const

/**
 * Finds the value that a migration gives to each required column, and proves its bridge in another run. Either all
 * columns are bridged or none, because one is enough to break the previous release.
 *
 * That all rows get one value does not show that a future row would. So the proof either watches that the migration
 * reads no other column, or gives it rows that meet its conditions.
 */
export class BridgeTrial {
  /** By database and subject. */
  readonly #values = new Map<string, Reading>()
  /** The databases whose statements cannot be watched. */
  readonly #unwatched = new Set<string>()

  /** For the first run of the command. */
  readonly hooks: Hooks = {
    compared: (copy, change) => {
      if (!copy.watchReads) this.#unwatched.add(change.name)
      return this.#readValues(copy, requiredColumns(change))
    },
  }

  async conclude(databases: readonly DatabaseChange[], context: Context): Promise<Result> {
    const columns = databases.flatMap(requiredColumns)
    const refuse = (reasonOf: (column: RequiredColumn) => string | undefined): Result | undefined => {
      const notBridged = columns.flatMap((one) => {
        const reason = reasonOf(one)
        return reason === undefined ? [] : [[one.subject, reason] as const]
      })
      return notBridged.length > 0 ? { databases, notBridged: new Map(notBridged) } : undefined
    }
    const impossible = refuse(
      (one) => one.obstacle ?? (this.#valueOf(one) === "differs" ? reasons.differs : undefined),
    )
    if (impossible || columns.length === 0) return impossible ?? { databases }

    // The value of a bridge that the migration has only removed was proven when it was set.
    const added = columns.filter(({ lostValue }) => lostValue === undefined)
    const probed = added.filter(({ database }) => this.#unwatched.has(database))
    const constants = probed.length > 0 ? await context.constantsNear(probed.map(({ column }) => column)) : []
    if ("obstacle" in constants)
      return refuse((one) => (probed.includes(one) ? constants.obstacle : undefined)) ?? { databases }

    // One row cannot show whether its value is a constant, or is derived from that row.
    const sparse = columns.filter((one) => this.#valueOf(one) === "too-few-rows")
    if (sparse.length > 0) {
      context.report("Trying the command with made-up rows, to see the value of its new column")
      const run = await attempt(context, {
        before: (copy, name) => addRows(copy, within(sparse, name), constants),
        after: (copy, name) => this.#readValues(copy, within(sparse, name)),
      })
      if (typeof run === "string")
        return (
          refuse(() => `${reasons["too-few-rows"]}, and a run with made-up rows failed: ${run}`) ?? {
            databases,
          }
        )
    }
    const valueless = refuse((one) => {
      const shared = this.#valueOf(one)
      if (typeof shared === "string") return reasons[shared]
      return isBridgeValue(shared.value) && !context.isSecret(shared.value) ? undefined : reasons.unfit
    })
    if (valueless) return valueless

    const bridges = columns.flatMap((one): readonly Bridge[] => {
      const [{ database, schema, table, column }, shared] = [one, this.#valueOf(one)]
      const engine = context.engineOf(database)
      return typeof shared === "string"
        ? []
        : [{ database, engine, schema, table, column, value: shared.value }]
    })
    const first = new Map(columns.map((one) => [one, JSON.stringify(this.#valueOf(one))]))
    context.report("Trying the command again, with a bridge for each required column")
    const watches = new Map<string, (() => Promise<readonly RequiredColumn[]>) | undefined>()
    const read = new Set<RequiredColumn>()
    const prove = (withRows: readonly RequiredColumn[]): Promise<Run | string> =>
      attempt(context, {
        async before(copy, name) {
          await addRows(copy, within(withRows, name), constants)
          await copy.bridge("before", within(bridges, name))
          const watched = within(added, name)
          if (watched.length > 0) watches.set(name, await copy.watchReads?.(watched, context.thenServes))
        },
        after: async (copy, name) => {
          for (const column of (await watches.get(name)?.()) ?? []) read.add(column)
          await this.#readValues(copy, within(columns, name))
          await copy.bridge("after", within(bridges, name))
        },
      })
    const proof = await prove(added.filter((one) => probed.includes(one) || sparse.includes(one)))
    if (typeof proof === "string")
      return (
        refuse(
          () => `its bridge failed on a copy${probed.length > 0 ? " with made-up rows" : ""}: ${proof}`,
        ) ?? { databases }
      )
    const proven = byName(proof.databases)
    const changeOf = (column: RequiredColumn): string | undefined => {
      const shared = this.#valueOf(column)
      if (typeof shared === "string") return reasons[shared]
      if (JSON.stringify(shared) !== first.get(column)) return reasons.unsteady
      return read.has(column) ? reasons.read : undefined
    }
    return (
      refuse(changeOf) ?? {
        databases: databases.map((change) => withBridges(change, proven.get(change.name))),
        bridges,
      }
    )
  }

  async #readValues(copy: DatabaseCopy, columns: readonly RequiredColumn[]): Promise<void> {
    for (const column of columns.filter(({ obstacle, lostValue }) => !obstacle && lostValue === undefined))
      this.#values.set(keyOf(column), await copy.sharedValue(column).catch(() => "unreadable" as const))
  }

  #valueOf(column: RequiredColumn): Reading {
    const { lostValue } = column
    return lostValue === undefined
      ? (this.#values.get(keyOf(column)) ?? "too-few-rows")
      : { value: lostValue }
  }
}

async function addRows(
  copy: DatabaseCopy,
  columns: readonly RequiredColumn[],
  constants: readonly string[],
): Promise<void> {
  for (const column of new Map(columns.map((one) => [sqlTableOf(one), one])).values())
    await copy.addRows(column, constants)
}

const keyOf = ({ database, subject }: RequiredColumn): string => JSON.stringify([database, subject])

const within = <Item extends { readonly database: string }>(
  items: readonly Item[],
  name: string,
): readonly Item[] => items.filter(({ database }) => database === name)

/** Resolves with the reason if the run has failed. The first run stands, so this must not fail the trial. */
async function attempt({ runAgain, signal }: Context, hooks: Hooks): Promise<Run | string> {
  try {
    const run = await runAgain(hooks)
    return run.failure === undefined ? run : `the command ${run.failure}`
  } catch (error) {
    signal.throwIfAborted()
    return errorText(error)
  }
}
