import { serviceLogin as app } from "../../../core/model/services.ts"
import { shellQuoted } from "../../../core/model/shell.ts"
import type { Scripts } from "../scripts.ts"
import { importFile, reportFile, withPrivateServer } from "../shell.ts"

const either = (mariadb: string, mysql: string): string =>
  `"$(command -v "$PROGRAMS/${mariadb}" || command -v "$PROGRAMS/${mysql}" || command -v ${mariadb} || echo ${mysql})" --no-defaults`
const mysqld = `${either("mariadbd", "mysqld")} --character-set-server=utf8mb4 --skip-log-bin --max-allowed-packet=256M "$@" --loose-mysqlx=OFF --datadir="$PWD/db" --socket="$SOCKETS/server.sock"`
const mysqlClient = `${either("mariadb", "mysql")} --socket="$SOCKETS/server.sock" --max-allowed-packet=1G -N`

export const systemDatabases: readonly string[] = ["mysql", "sys", "information_schema", "performance_schema"]
/** The rows of other storage engines do not outlast a restart, or are kept elsewhere. */
export const lastingEngines: readonly string[] = ["InnoDB", "MyISAM", "Aria", "ROCKSDB", "ARCHIVE", "CSV"]

const sqlList = (names: readonly string[]): string => `('${names.join("', '")}')`
const plain = (name: string): string => `QUOTE(REPLACE(REPLACE(${name}, '\t', ' '), '\n', ' '))`
const identifier = (name: string): string => `'\`', REPLACE(${name}, '\`', '\`\`'), '\`'`
export const countStatements = `SELECT CONCAT('SELECT ''table'', ', ${plain("table_schema")}, ', ', ${plain("table_name")},
    ', COUNT(*) FROM ', ${identifier("table_schema")}, '.', ${identifier("table_name")}, ';')
  FROM information_schema.tables WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')
    AND table_schema NOT IN ${sqlList(systemDatabases)} AND engine IN ${sqlList(lastingEngines)}`

/** An event would change the rows before they are counted. A ping also succeeds if its login is refused. */
const withServer = (work: string): string => `rm -f "$SOCKETS/server.sock" "$SOCKETS/server.sock.lock"
${withPrivateServer(`${mysqld} --skip-networking --event-scheduler=OFF`, `${either("mariadb-admin", "mysqladmin")} --socket="$SOCKETS/server.sock" ping`, work)}`

/** Both programs are given with their login. */
export const dumpWith = (
  client: string,
  dumper: string,
): string => `names=$(${client} -e "SELECT schema_name FROM information_schema.schemata WHERE schema_name NOT IN ${sqlList(systemDatabases)}")
[ -n "$names" ] || { echo '-- Dump completed'; exit; }
set -f; IFS='
'
${dumper} --max-allowed-packet=1G --loose-set-gtid-purged=OFF --single-transaction --routines --events --hex-blob --databases $names &
dump=$!
# ALTER TABLE waits for the dump, and every later query waits behind that.
while sleep 0.3; kill -0 $dump 2>/dev/null; do
  [ -z "$(${client} -e "SELECT id FROM information_schema.processlist WHERE state = 'Waiting for table metadata lock' AND time >= 1")" ] ||
    { kill -KILL $dump; echo 'error: the dump gave way to a statement that locks a table, such as a migration; try again' >&2; exit 1; }
done
wait $dump`

export const scripts: Scripts = {
  initialize: `if [ -e "$PROGRAMS/mariadbd" ]
then mariadb-install-db --no-defaults "$@" --datadir="$PWD/db" --skip-test-db --skip-name-resolve --auth-root-authentication-method=normal
else mysqld --no-defaults "$@" --datadir="$PWD/db" --initialize-insecure; fi`,
  populate: withServer(
    `hosts=$(${mysqlClient} -u root -e "SELECT host FROM mysql.user WHERE user = 'root'")
{
  echo "CREATE DATABASE ${app}; CREATE USER ${app} IDENTIFIED BY '$PASSWORD'; GRANT ALL ON *.* TO ${app} WITH GRANT OPTION;"
  for host in $hosts; do echo "ALTER USER root@'$host' IDENTIFIED BY '$PASSWORD';"; done
} | ${mysqlClient} -u root
export MYSQL_PWD="$PASSWORD"
if [ -e ${importFile} ]; then ${mysqlClient} -u ${app} --binary-mode ${app} <${importFile}; fi
"$(command -v "$PROGRAMS/mysql_tzinfo_to_sql" || command -v mariadb-tzinfo-to-sql || echo mysql_tzinfo_to_sql)" /usr/share/zoneinfo 2>/dev/null | ${mysqlClient} -u ${app} --force mysql || true`,
  ),
  examine: withServer(
    `export MYSQL_PWD="$PASSWORD"; set -- -u ${app} --raw --default-character-set=utf8mb4 ${app}
counts=$(${mysqlClient} "$@" -e ${shellQuoted(countStatements)})
printf '%s\\n' "$counts" | ${mysqlClient} "$@" >>${reportFile}`,
  ),
  serve: `rm -f "$SOCKETS/server.sock.lock"; exec ${mysqld} --skip-name-resolve --bind-address="$BIND" --port="$PORT"`,
  probe: `export MYSQL_PWD="$PASSWORD"; exec ${mysqlClient} --connect-timeout=20 -u ${app} -e 'SELECT 1'`,
  probeIntervalMs: 15_000,
  listDatabases: `export MYSQL_PWD="$PASSWORD"; exec ${mysqlClient} -u ${app} -e 'SELECT DISTINCT table_schema FROM information_schema.tables'`,
  dump: `export MYSQL_PWD="$PASSWORD"
${dumpWith(`${mysqlClient} -u ${app}`, `${either("mariadb-dump", "mysqldump")} --socket="$SOCKETS/server.sock" -u ${app}`)}`,
  console: `export MYSQL_PWD="$PASSWORD"; exec ${mysqlClient} --column-names --default-character-set=utf8mb4 -u ${app} ${app}`,
  stopSignal: "SIGTERM",
}
