import { imageOf, serviceEngines, serviceLogin } from "../../../core/model/services.ts"
import type { Engine } from "../engine.ts"
import { officialImage } from "./official-image.ts"
import { readDump } from "./read-dump.ts"
import { scripts } from "./scripts.ts"

export const postgresql: Engine = {
  title: "PostgreSQL",
  port: serviceEngines.postgresql.port,
  schemes: ["postgres", "postgresql", "postgis", "pgsql", "psql"],
  programs: ["initdb"],
  folders: ["/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin"],
  package: "postgresql",
  url: ({ user, password, host, port, database }) =>
    `postgresql://${user}:${password}@${host}:${port}/${database}`,
  signs: {
    drivers:
      /["'](pg|postgres|pg-promise|slonik)["']|psycopg|asyncpg|pg8000|django.(on.)?heroku|lib\/pq|jackc\/pgx|driver\/postgres|org\.postgresql|provider\s*=\s*"postgres|\bpg_connect\(|["']pgsql:/i,
    word: /POSTGRES|POSTGIS|PGVECTOR|(^|_)PG|PSQL/i,
    refusedLogin: /password authentication failed|no password supplied|SASL: |SCRAM authentication requires/,
  },
  scripts,
  officialImage,
  readDump,
  dumpCommand: "pg_dump --format=custom --file=FILE DATABASE",
  withoutDurability: {
    args: "-F --autovacuum=off --full_page_writes=off --max_wal_size=256MB",
    client: `PGPASSWORD="$PASSWORD" psql -qAt -h "$SOCKETS" -p "$PORT" -U ${serviceLogin}`,
  },
  image: imageOf({ engine: "postgresql" }),
  server:
    'initdb -D data -A trust -U postgres -E UTF8 --no-locale --no-sync && postgres -D data -F -h "" -k "$SOCKETS" -c autovacuum=off -c wal_level=minimal -c max_wal_senders=0 -c full_page_writes=off -c max_wal_size=256MB',
  socket: ".s.PGSQL.5432",
  usualSockets: ["/run/postgresql/.s.PGSQL.5432", "/tmp/.s.PGSQL.5432"],
  sql: {
    client: 'psql -qAt -h "$SOCKETS" -U postgres -d',
    systemDatabase: "postgres",
    createDatabase: (name) => `CREATE DATABASE "${name}";`,
    createUser: (name) => `CREATE ROLE "${name}" SUPERUSER LOGIN;`,
  },
  tlsRequest: "0000000804d2162f",
}
