import { join } from "node:path"
import { listOf } from "../../core/model/format-numbers.ts"
import type { RestoreContext } from "./database.ts"
import {
  type Archive,
  archiveFilesOf,
  entriesOf,
  extensionsOf,
  schemasOf,
  selectFrom,
} from "./postgres-archive.ts"
import { connect, literal, programOf, type Queries } from "./postgres-client.ts"
import { type Containers, containerChanges, containersIn } from "./postgres-containers.ts"
import {
  largeObjectsOf,
  objectsIn,
  requireEqual,
  rowsIn,
  setSearchPath,
  textsOf,
} from "./postgres-description.ts"
import type { LiveDatabase } from "./postgres-discovery.ts"
import { largeObjectDataOf, load } from "./postgres-load.ts"
import { requireIsolated, requireUnshared } from "./postgres-obstacles.ts"
import {
  isOwnClass,
  isRoleOf,
  objectsOf,
  ownershipIn,
  ownSchemas,
  type Scope,
  scopeOf,
} from "./postgres-scope.ts"
import { advancesOf, sequencesIn } from "./postgres-sequences.ts"
import type { Description } from "./postgres-snapshot.ts"
import { beginTransaction, type Transaction } from "./postgres-transaction.ts"
import { verifiedDescription } from "./saved-files.ts"
import { outputOf } from "./tool.ts"

/** How a snapshot replaces a part of a live database. A snapshot of release 0.3.0 has no description. */
export type Plan = {
  readonly live: LiveDatabase
  readonly scope: Scope
  readonly description: Description | undefined
  readonly containers: Containers
  readonly searchPath: string
  readonly archives: (hasLargeObjects: boolean) => Promise<readonly Archive[]>
}

/** Throws if the files are damaged, or if the restore would affect anything that is not the application's. */
export async function planRestore(live: LiveDatabase, file: string, signal: AbortSignal): Promise<Plan> {
  const description = await intactDescription(file, signal)
  const entries = await entriesOf(file, signal)
  await using session = await connect(live.address, signal)
  const ownership = await ownershipIn(session, live.usage.logins)
  const existing = description?.existingSchemas ?? schemasOf(entries)
  // Without a description, the schemas of the archive are judged as the live ones are.
  const gone = existing.filter((name) => !ownership.schemas.some((one) => one.name === name))
  const covered =
    description?.schemas ??
    ownSchemas(live.usage, [
      ...ownership.schemas.filter(({ name }) => existing.includes(name)),
      ...gone.map((name) => ({ name, isOwned: true, hasTables: true, hasRows: true })),
    ])
  const added = ownSchemas(live.usage, ownership.schemas).filter(
    (name) => !existing.includes(name) && !covered.includes(name),
  )
  const { path, migrated } = live.usage
  const strange = ownership.schemas.flatMap(({ name, hasRows }) =>
    hasRows && added.includes(name) && !path.includes(name) && !migrated.includes(name) ? name : [],
  )
  if (strange.length > 0)
    throw new Error(
      `the schema ${listOf(strange)} is newer than the snapshot and has rows, but no migration of this application is known to have created it; if it is this application's, drop it or add it to the search path`,
    )
  const scope = scopeOf([...covered, ...added], ownership, live.usage)
  requireUnshared(live.usage, scope)
  await requireIsolated(session, scope)

  const now = await containersIn(session, scope)
  const containers = description?.containers ?? presumedContainers(now, covered, extensionsOf(entries))
  const extensions = containers.extensions.flatMap(({ name, isOwn }) =>
    isOwn && !now.extensions.some((one) => one.name === name) ? name : [],
  )
  const archives = (hasLargeObjects: boolean): Promise<readonly Archive[]> =>
    Promise.all(
      archiveFilesOf(file).map((one) => selectFrom(one, { ...scope, extensions, hasLargeObjects }, signal)),
    )
  const { searchPath } = description ?? live
  return { live, scope, description, containers, searchPath, archives }
}

/** Without a checksum, reading the whole archive shows whether it is damaged. */
export async function intactDescription(file: string, signal: AbortSignal): Promise<Description | undefined> {
  const description = await verifiedDescription<Description>(file)
  if (!description) await outputOf([programOf("pg_restore"), "--file=/dev/null", file], { signal })
  return description
}

/** Without a description, the schemas and the default privileges stay as they are now. */
export const presumedContainers = (
  now: Containers,
  schemas: readonly string[],
  extensions: readonly string[],
): Containers => ({
  schemas: schemas.map(
    (name) => now.schemas.find((one) => one.name === name) ?? { name, owner: null, comment: null },
  ),
  extensions: extensions.map((name) => ({ name, isOwn: true })),
  privileges: now.privileges.filter(({ schema }) => schema === null || schemas.includes(schema)),
})

/**
 * Does everything but commit, on the live database and as the application's role, while the application runs. Its
 * queries wait meanwhile, so only a small database should be rehearsed with its rows.
 */
export async function rehearse(plan: Plan, hasRows: boolean, context: RestoreContext): Promise<void> {
  const archives = await plan.archives(hasRows)
  await using transaction = await beginTransaction(
    plan.live.address,
    join(context.scratch, "list"),
    context.signal,
  )
  await lockPolitely(transaction, plan.scope)
  await replace(transaction, plan, archives, hasRows, () => undefined)
}

/** Opens the transaction of a restore, in which other clients can read but not write. */
export async function beginRestore(
  plan: Plan,
  { scratch, report, signal }: RestoreContext,
): Promise<
  AsyncDisposable & { readonly prepare: () => Promise<void>; readonly commit: () => Promise<void> }
> {
  const { live, scope, description } = plan
  const archives = await plan.archives(true)
  await using opening = new AsyncDisposableStack()
  const transaction = opening.use(await beginTransaction(live.address, join(scratch, "list"), signal))
  await transaction.run("SET LOCAL lock_timeout = '30s'")
  await forEach(transaction, scope, ownTables("LOCK ONLY %s IN EXCLUSIVE MODE"))
  const opened = opening.move()
  return {
    async prepare() {
      await replace(transaction, plan, archives, true, report)
      const analyses = await textsOf(transaction, `${objectsOf(scope)} ${ownTables("ANALYZE %s;")}`)
      await transaction.run(`${setSearchPath(plan.searchPath)} ${analyses.join("")}`)
    },
    commit: () => transaction.commit(largeObjectDataOf(archives), hasLargeObjectsOf(description, scope)),
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  }
}

const hasLargeObjectsOf = (description: Description | undefined, { roles }: Scope): string =>
  description ? `(${largeObjectsOf(roles)}) = ${literal(description.largeObjects)}` : "true"

async function replace(
  transaction: Transaction,
  { scope, description, containers, searchPath }: Plan,
  archives: readonly Archive[],
  hasRows: boolean,
  report: RestoreContext["report"],
): Promise<void> {
  // Something may have been added since the plan was made.
  await requireIsolated(transaction, scope)
  const sequences = await sequencesIn(transaction, scope)
  const { before, after } = containerChanges(await containersIn(transaction, scope), containers, scope)
  await forEach(transaction, scope, dropObjects)
  if (hasRows)
    await transaction.run(
      `SELECT count(lo_unlink(oid)) FROM pg_largeobject_metadata WHERE ${isRoleOf("lomowner", scope.roles)}`,
    )
  await transaction.run(before.join(""))
  report("Loading the snapshot")
  await load(transaction, { archives, scope, searchPath, hasRows, options: [] })
  await transaction.run([...after, ...advancesOf(await sequencesIn(transaction, scope), sequences)].join(""))
  if (!description) return
  report("Comparing the result with the snapshot's description")
  requireEqual(description.objects, await objectsIn(transaction, scope))
  if (hasRows) requireEqual(description.rows, await rowsIn(transaction, scope, searchPath))
}

/** Runs the statements that a query on the objects of a scope selects. */
async function forEach(session: Queries, scope: Scope, statements: string): Promise<void> {
  await session.run((await textsOf(session, `${objectsOf(scope)} ${statements}`)).join(";"))
}

const ownTables = (statement: string): string =>
  `SELECT format('${statement}', c.oid::regclass) FROM pg_class c WHERE relkind IN ('r', 'p') AND ${isOwnClass}`

/** A kind of object that cannot be dropped by the name of its type makes the restore fail. */
const dropObjects = `SELECT format('DROP %s IF EXISTS %s CASCADE', replace(type, 'statistics object', 'statistics'), identity)
  FROM roots, pg_identify_object(classid, objid, 0)`

/**
 * Locks all relations of a scope while the application uses them. It waits longer than the server's check for
 * deadlocks only while it holds nothing, so that it is never the application's transaction that fails.
 */
function lockPolitely(transaction: Transaction, scope: Scope): Promise<void> {
  const block = `DECLARE
    relations oid[] := ARRAY(${objectsOf(scope)} SELECT oid FROM pg_class c WHERE relkind IN ('r', 'p', 'v', 'm', 'S', 'f') AND ${isOwnClass} ORDER BY relkind <> 'v', relkind = 'S');
    relation oid;
    patience int := 30;
  BEGIN LOOP
    BEGIN
      SET LOCAL lock_timeout = '1500ms';
      FOREACH relation IN ARRAY relations LOOP
        -- It changes nothing, and unlike LOCK it applies to every kind of relation.
        EXECUTE (SELECT format('ALTER TABLE ONLY %s OWNER TO %s', oid::regclass, relowner::regrole) FROM pg_class WHERE oid = relation);
        SET LOCAL lock_timeout = '100ms';
      END LOOP;
      SET LOCAL lock_timeout = '1500ms';
      RETURN;
    EXCEPTION WHEN lock_not_available THEN
      patience := patience - CASE relation WHEN relations[1] THEN 10 ELSE 1 END;
      IF patience <= 0 THEN
        RAISE 'a long transaction is using %; wait for it or end it, for example by starting maintenance mode and stopping the workers', relation::regclass;
      END IF;
      relations := relation || array_remove(relations, relation);
      PERFORM pg_sleep(0.5);
    END;
  END LOOP; END`
  return transaction.run(`DO ${literal(block)}`)
}
