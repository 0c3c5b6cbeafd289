import { serviceLogin as app } from "../../../core/model/services.ts"
import { shellQuoted } from "../../../core/model/shell.ts"
import type { Scripts } from "../scripts.ts"
import { importFile, reportFile, withPrivateServer } from "../shell.ts"
import { encodedDatabases, faultsSql, nameIfUsedSql, sortOrderSql, tablesSql } from "./examination.ts"

const pgLogin = `export PGUSER=${app} PGPASSWORD="$PASSWORD" PGPORT="$PORT" PGHOST=127.0.0.1 PGCONNECT_TIMEOUT=20`
export const psql = "psql -X -qAt -v ON_ERROR_STOP=1 -v VERBOSITY=terse"

/** No other server has this storage, but after a reboot another process may have the ID in the lock files. */
const unlock = 'rm -f db/postmaster.pid "$SOCKETS/.s.PGSQL.$PORT.lock"'

const withServer = (settings: string, work: string): string => `${pgLogin}; PGHOST="$SOCKETS"; ${unlock}
${withPrivateServer(`postgres -D db "$@" -h "" -p "$PORT" -k "$SOCKETS" ${settings}`, "pg_isready", work)}`

/** `first`: the database in which the others are listed. */
export const inEachDatabase = (
  first: string,
  ...queries: readonly string[]
): string => `export PGCLIENTENCODING=UTF8 PGOPTIONS='-c statement_timeout=0 -c role=none'
names=$(${psql} -d ${first} -c ${shellQuoted(encodedDatabases)})
for name in $names; do printf '%s\\n' ${shellQuoted(queries.join("\n"))} | ${psql} "postgresql:///$name"; done`

export const scripts: Scripts = {
  initialize: `echo "$PASSWORD" >password
locale=$(locale -a 2>/dev/null | grep -ix 'en_US.utf-*8' || echo C.UTF-8)
initdb -D db -U ${app} --pwfile=password -A scram-sha-256 -E UTF8 --locale="$locale" --data-checksums
rm password; echo 'host all all all scram-sha-256' >>db/pg_hba.conf`,
  unpack: {
    archive: /^(PGDMP|toc\.dat)/,
    code: `pg_restore --file=${importFile}.sql ${importFile}; mv ${importFile}.sql ${importFile}`,
  },
  populate: withServer(
    "-c wal_level=minimal -c max_wal_senders=0 -c synchronous_commit=off",
    `if [ -e ${importFile} ]; then ${psql} -o /dev/null -d postgres -f ${importFile}; else createdb ${app}; fi
${psql} -d ${app} -c ANALYZE`,
  ),
  examine: withServer(
    "-c autovacuum=off",
    `${inEachDatabase(app, tablesSql, sortOrderSql, faultsSql)} >>${reportFile}`,
  ),
  serve: `${unlock}; ln -sf ".s.PGSQL.$PORT" "$SOCKETS/server.sock"
exec postgres -D db "$@" -h "$BIND" -p "$PORT" -k "$SOCKETS"`,
  // It needs no connection slot, of which the application may have taken all.
  probe: `${pgLogin}; exec pg_isready -d postgres -t 20`,
  probeIntervalMs: 15_000,
  // GSSENCRequest, the request for encryption with GSSAPI.
  ping: Buffer.from("0000000804d21630", "hex"),
  listDatabases: `${pgLogin}; ${inEachDatabase(app, nameIfUsedSql)}`,
  findFaults: `${pgLogin}; ${inEachDatabase(app, faultsSql)}`,
  dump: `${pgLogin}; exec pg_dumpall`,
  console: `${pgLogin}; exec psql -X -v ON_ERROR_STOP=1 -d ${app}`,
  stopSignal: "SIGINT",
}
