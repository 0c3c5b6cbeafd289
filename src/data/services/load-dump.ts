// Fills new storage from a dump, and proves the result. Imports, returns to a backup, test restores and recoveries all do this.
import { join } from "node:path"
import { type DataProof, serviceLogin } from "../../core/model/services.ts"
import { errorText } from "../../lib/error-text.ts"
import { endsOf } from "../engines/dump-file.ts"
import type { Engine, OwnNames } from "../engines/engine.ts"
import { importFile } from "../engines/shell.ts"
import { refutation, totalsOf } from "../proof.ts"
import { chooseDatabase } from "./choose-database.ts"
import { examine } from "./examine.ts"
import { receiveDump } from "./receive-dump.ts"
import type { ClientScripts, Runtime } from "./runtime.ts"

export type Load = {
  readonly engine: Engine
  readonly scripts: ClientScripts
  /** Set if an image has chosen them, now or before. Without a name for the application's database, all keep theirs. */
  readonly login: OwnNames | undefined
  readonly dump: AsyncIterable<Uint8Array>
  /** Set for a dump that may come from another server: the databases in which the service has tables now. */
  readonly presentDatabases: (() => Promise<readonly string[]>) | undefined
}

/** The dump cannot be read or loaded, or the result is not what it describes. */
export class UnsuitableDump extends Error {}

/** Throws unless the application's login then finds every table of the dump, with all of its rows. */
export const loadDump = (
  folder: string,
  runtime: Runtime,
  load: Load,
  signal: AbortSignal,
): Promise<Pick<DataProof, "seen" | "notes">> =>
  loadAndProve(folder, runtime, load, signal).catch((error: unknown) => {
    throw signal.aborted ? error : new UnsuitableDump(errorText(error).replace(/\.$/, ""), { cause: error })
  })

async function loadAndProve(
  folder: string,
  runtime: Runtime,
  { engine, scripts, login, dump, presentDatabases }: Load,
  signal: AbortSignal,
): Promise<Pick<DataProof, "seen" | "notes">> {
  const file = join(folder, "data", importFile)
  const [{ unpack }, own] = [scripts, (login ?? engine.login)?.database ?? serviceLogin]
  await receiveDump(dump, file, signal)
  if (unpack?.archive.test((await endsOf(file)).head))
    await runtime.runAlone(`umask 022; ${unpack.code}`, signal)
  const contents = await engine.readDump(file, signal, login)
  const has = (name: string | undefined): boolean =>
    contents.tables.some(({ database, max }) => database === name && max < Infinity)
  const former = login?.former?.database
  const followsLogin = own !== "" && has(former) && !has(own)
  const renamed = followsLogin
    ? former
    : presentDatabases && own
      ? await chooseDatabase(contents, own, presentDatabases)
      : undefined
  await contents.prepare(renamed)
  await runtime.create(signal).catch((error: unknown) => {
    throw new Error(
      `${errorText(error).replace(/\.$/, "")}. The service needs the version and the extensions of the server that the data comes from`,
    )
  })

  const found = await examine(folder, runtime, scripts, signal)
  const expected = contents.tables.map((table) =>
    table.database === renamed ? { ...table, database: own } : table,
  )
  const problem = refutation(expected, found)
  if (problem !== undefined) throw new Error(`after the dump was loaded, ${problem}`)
  const withRows = [...new Set(found.tables.flatMap(({ database, rows }) => (rows > 0 ? database : [])))]
  const notes = [
    ...(renamed
      ? [`The database ${renamed} of the dump is now the application's, which is named ${own}.`]
      : []),
    ...(presentDatabases && own && withRows.length > 0 && !withRows.includes(own)
      ? [
          `The database ${own} has no rows. The application finds them only if its variables name ${withRows.join(" or ")}.`,
        ]
      : []),
    ...found.notes,
  ]
  return { seen: totalsOf(found.tables), ...(notes.length > 0 && { notes }) }
}
