import { listOf } from "./format-numbers.ts"
import type { DatabaseScope } from "./migration-trial.ts"

/** A database for an operator, such as "shop on db.example:5432 (schema public)". */
export function describeScope({ name, location }: DatabaseScope): string {
  if (!location) return name
  const { database, server, schemas } = location
  return `${database} on ${server} (${schemaNames(schemas)})`
}

export const schemaNames = (schemas: readonly string[]): string =>
  schemas.length === 0 ? "no schema" : `${schemas.length === 1 ? "schema" : "schemas"} ${listOf(schemas, 20)}`

export const sharesSchema = ({ location: a }: DatabaseScope, { location: b }: DatabaseScope): boolean =>
  a !== undefined &&
  a.serverId === b?.serverId &&
  a.server === b.server &&
  a.database === b.database &&
  a.schemas.some((schema) => b.schemas.includes(schema))

/**
 * The live databases that may be the one which a snapshot has saved. A clone of a server has its identifier too, so
 * the address or the variable must also be the same. A snapshot without a location has only the name.
 */
export function sameDatabases<Live extends DatabaseScope>(
  saved: DatabaseScope,
  live: readonly Live[],
): readonly Live[] {
  const was = saved.location
  const named = live.filter(({ location }) => location?.database === (was?.database ?? saved.name))
  if (!was) return named
  const identical = named.filter(({ location }) => location?.serverId === was.serverId)
  const atAddress = identical.filter(({ location }) => location?.server === was.server)
  return atAddress.length > 0
    ? atAddress
    : identical.filter(({ location }) => location?.variable === was.variable)
}

/** Whether a variable's name suggests that it holds the address of a database, or a part of one. */
export const namesDatabase = (variable: string): boolean =>
  /^(PG|DB)|(^|_)(PG|DB|RDS)(_|$)|POSTGRES|DATABASE|DATASOURCE|SQL/.test(variable)
