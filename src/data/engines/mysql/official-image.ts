import { shellQuoted } from "../../../core/model/shell.ts"
import { type OfficialImage, realServerHost } from "../official-image.ts"
import { importFile, reportFile } from "../shell.ts"
import { countStatements, dumpWith, scripts } from "./scripts.ts"

/** The image's own settings name the socket. `-h` overrides a MYSQL_HOST that is meant for the application. */
const program = (mariadb: string, mysql: string): string =>
  `"$(command -v ${mariadb} || echo ${mysql})" -h localhost -u "$LOGIN"`
const client = `${program("mariadb", "mysql")} --max-allowed-packet=1G --default-character-set=utf8mb4 -N`
const signIn = `unset MYSQL_TCP_PORT; export MYSQL_PWD="$PASSWORD"
[ "$FORMER_PASSWORD" = "$PASSWORD" ] || ${client} -e 'DO 0' 2>/dev/null || MYSQL_PWD=$FORMER_PASSWORD`

const accountPrefix = "-- Account: "
const ownAccounts = `FROM mysql.user WHERE user NOT IN ('', 'root', 'mysql', 'healthcheck', 'PUBLIC') AND user NOT LIKE 'mysql.%' AND user NOT LIKE 'mariadb.%'`
const account = "QUOTE(user), IF(host = '', '', CONCAT('@', QUOTE(host)))"
/** A role of MariaDB has no host. */
const showAccounts = `SELECT IF(host = '', CONCAT('SELECT ', QUOTE(CONCAT('CREATE ROLE ', QUOTE(user))), ';'), CONCAT('SHOW CREATE USER ', ${account}, ';')) ${ownAccounts};
SELECT CONCAT('SHOW GRANTS FOR ', ${account}, ';') ${ownAccounts}`

/** Init scripts create accounts, and do not run before a dump is loaded. As comments, they disturb no other server. */
const dumpAccounts = `shows=$(${client} --raw -e ${shellQuoted(showAccounts)})
accounts=$(printf '%s\\n' '/*!80017 SET print_identified_with_as_hex = ON */;' "$shows" | ${client} --raw)
printf '%s\\n' "$accounts" | sed 's/^/${accountPrefix}/'; echo '-- Dump completed'`

/** An account that the image has created keeps the password of its variables. */
const loadAccounts = `sed -n '/^${accountPrefix}./ { s/^${accountPrefix}//; s/^CREATE \\(USER\\|ROLE\\) /&IF NOT EXISTS /
  /^GRANT USAGE ON [*]/d; /^GRANT /s/ IDENTIFIED BY PASSWORD [^ ]*//; s/$/;/; p; }' ${importFile} >accounts.sql
${client} <accounts.sql; rm accounts.sql`

const text = (value: string): string => `'${value.replaceAll("'", "''")}'`
const isRandom = (name: string): boolean => /^(MYSQL|MARIADB)_(RANDOM_ROOT|ONETIME)_PASSWORD$/.test(name)

export const officialImage: OfficialImage = {
  variables: /^(MYSQL|MARIADB)_(?!HOST$|PORT$|URL$)/,
  dataFolder: () => "/var/lib/mysql",
  loginOf({ env }) {
    const given = (name: string): string => env[`MARIADB_${name}`] || env[`MYSQL_${name}`] || ""
    if (given("ROOT_PASSWORD_HASH"))
      throw new Error(
        "a backup cannot sign in with MARIADB_ROOT_PASSWORD_HASH; set MARIADB_ROOT_PASSWORD instead",
      )
    const account = given("USER") && given("PASSWORD") && { user: given("USER"), password: given("PASSWORD") }
    return {
      ...{ user: "root", password: given("ROOT_PASSWORD"), database: given("DATABASE") },
      ...(account && account.user !== "root" && { account }),
    }
  },
  withKnownPassword(env, password) {
    const names = Object.keys(env)
    if (!names.some((name) => isRandom(name) && env[name])) return env
    const isGiven = names.some((name) => /^(MYSQL|MARIADB)_ROOT_PASSWORD/.test(name) && env[name])
    const rest = Object.fromEntries(Object.entries(env).filter(([name]) => !isRandom(name)))
    return isGiven ? rest : { ...rest, MYSQL_ROOT_PASSWORD: password }
  },
  withoutPassword: { MYSQL_ALLOW_EMPTY_PASSWORD: "yes" },
  passwordChange: {
    statements: ({ password, account }) =>
      `SET sql_mode = NO_BACKSLASH_ESCAPES; ALTER USER IF EXISTS ${[
        ...(account ? [`${text(account.user)}@'%' IDENTIFIED BY ${text(account.password)}`] : []),
        ...["'%'", "localhost"].map((host) => `root@${host} IDENTIFIED BY ${text(password)}`),
      ].join(", ")};`,
    code: `${signIn}\nprintf '%s\\n' "$STATEMENTS" | ${client}`,
  },
  query: `${signIn}\n${client} --force \${DATABASE:+"$DATABASE"}`,
  scripts: {
    locate: `${signIn}\n${client} -e 'SELECT @@datadir'`,
    populate: `${signIn}
${client} -e 'SET GLOBAL event_scheduler = OFF, GLOBAL max_allowed_packet = 1073741824'
${client} --binary-mode \${DATABASE:+"$DATABASE"} <${importFile}
${loadAccounts}`,
    examine: `${signIn}
counts=$(${client} --raw -e ${shellQuoted(countStatements)})
printf '%s\\n' "$counts" | ${client} --raw >>${reportFile}`,
    // A ping also succeeds if its login is refused.
    probe: `export MYSQL_PWD="$PASSWORD"; exec ${program("mariadb-admin", "mysqladmin")} -h ${realServerHost} -P "$PORT" --protocol=tcp --connect-timeout=20 ping`,
    probeIntervalMs: scripts.probeIntervalMs,
    listDatabases: `${signIn}\nexec ${client} -e 'SELECT DISTINCT table_schema FROM information_schema.tables'`,
    dump: `${signIn}\n${dumpWith(client, program("mariadb-dump", "mysqldump"))}\n${dumpAccounts}`,
    console: `${signIn}\nexec ${client} --column-names \${DATABASE:+"$DATABASE"}`,
  },
}
