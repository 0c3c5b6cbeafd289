import pg from "pg"
import { quoted } from "../../../core/model/sql-names.ts"
import { type OfficialImage, realServerHost } from "../official-image.ts"
import { importFile, reportFile } from "../shell.ts"
import { faultsSql, nameIfUsedSql, sortOrderSql, tablesSql } from "./examination.ts"
import { inEachDatabase, psql, scripts } from "./scripts.ts"

/** The container may have the application's variables, which would lead a client elsewhere. */
const signIn = `unset PGHOSTADDR PGSERVICE PGSSLMODE PGOPTIONS
export PGUSER="$LOGIN" PGPASSWORD="$PASSWORD" PGPORT="$PORT" PGHOST=127.0.0.1 PGDATABASE=postgres PGCONNECT_TIMEOUT=20
[ "$FORMER_PASSWORD" = "$PASSWORD" ] || ${psql} -w -c '' 2>/dev/null || PGPASSWORD=$FORMER_PASSWORD`

export const officialImage: OfficialImage = {
  variables: /^(POSTGRES(QL)?_(USER|PASSWORD|DB|INITDB_\w+|HOST_AUTH_METHOD)|PGDATA|PGPORT)(_FILE)?$/,
  dataFolder: (env) => env.PGDATA || "/var/lib/postgresql/data",
  loginOf({ env }) {
    const user = env.POSTGRES_USER || "postgres"
    return { user, password: env.POSTGRES_PASSWORD ?? "", database: env.POSTGRES_DB || user }
  },
  withoutPassword: { POSTGRES_HOST_AUTH_METHOD: "trust" },
  passwordChange: {
    statements: ({ user, password }) =>
      `SET log_statement = none; ALTER ROLE ${quoted(user)} PASSWORD ${pg.escapeLiteral(password)};`,
    code: `${signIn}\nprintf '%s\\n' "$STATEMENTS" | ${psql}`,
  },
  query: `${signIn}\nPGDATABASE=$DATABASE psql -X -qAt`,
  scripts: {
    ...(scripts.unpack && { unpack: scripts.unpack }),
    locate: `${signIn}
[ "$(${psql} -w -c 'SHOW is_superuser')" = on ] || { echo "error: $LOGIN is no superuser, or cannot sign in" >&2; exit 1; }
${psql} -c 'SHOW data_directory'`,
    // The image has created the application's database, and the dump does so again.
    populate: `${signIn}
[ "$DATABASE" = postgres ] || dropdb --maintenance-db=postgres -- "$DATABASE"
PGOPTIONS='-c synchronous_commit=off' ${psql} -o /dev/null -f ${importFile}
PGDATABASE=$DATABASE ${psql} -c ANALYZE`,
    examine: `${signIn}\n${inEachDatabase("postgres", tablesSql, sortOrderSql, faultsSql)} >>${reportFile}`,
    probe: `${signIn}\nexec pg_isready -h ${realServerHost} -t 20`,
    probeIntervalMs: scripts.probeIntervalMs,
    ping: scripts.ping,
    listDatabases: `${signIn}\n${inEachDatabase("postgres", nameIfUsedSql)}`,
    findFaults: `${signIn}\n${inEachDatabase("postgres", faultsSql)}`,
    dump: `${signIn}\nexec pg_dumpall -w`,
    console: `${signIn}\nPGDATABASE=$DATABASE; exec psql -X -v ON_ERROR_STOP=1`,
  },
}
