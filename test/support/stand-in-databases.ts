// Stand-ins for the official images of databases, assembled from this machine's programs. They have the users, volumes
// and variables of the originals, and their entrypoints take the same steps.
import { globSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join, resolve } from "node:path"
import { splitImage } from "../../src/core/model/services.ts"
import { buildImage } from "../../src/providers/containers/build.ts"
import { callEngine } from "../../src/providers/containers/wire.ts"
import { buildBaseImage } from "../../src/tools/containers/base-image.ts"

const tools = [
  "sh bash env rm ln ls grep head tail sed sleep cat id mkdir chown chmod cp mv mktemp touch",
  "dirname basename expr tr find hostname printenv setpriv",
].flatMap((line) => line.split(" ").map((name) => `/usr/bin/${name}`))

const postgres = globSync("/usr/lib/postgresql/*/bin/initdb").map(dirname)[0]
/** The major version of this machine's PostgreSQL; undefined if it has none. */
export const postgresMajor = postgres?.split("/")[4]

/** Reads NAME from the file that NAME_FILE names. */
const fromFiles = (...names: readonly string[]): string =>
  `for name in ${names.join(" ")}; do file=\${name}_FILE; [ -z "\${!file}" ] || export "$name=$(<"\${!file}")"; unset "$file"; done`

/** The original gives its folders to its user, and runs itself again as that user. */
const asUser = (user: string, folders: string): string =>
  `if [ "$(id -u)" = 0 ]; then mkdir -p ${folders}; chown -R ${user} ${folders}; exec setpriv --reuid=${user} --regid=${user} --clear-groups "$0" "$@"; fi`

const initScripts = (
  extension: string,
  client: string,
): string => `for script in /docker-entrypoint-initdb.d/*; do
    case $script in *.sh) if [ -x "$script" ]; then "$script"; else . "$script"; fi ;; *.${extension}) ${client} ;; esac
  done`

const postgresEntrypoint = `case $1 in -*) set -- postgres "$@" ;; esac
[ "$1" = postgres ] || exec "$@"
${fromFiles("POSTGRES_USER", "POSTGRES_PASSWORD", "POSTGRES_DB")}
export POSTGRES_USER=\${POSTGRES_USER:-postgres}; export POSTGRES_DB=\${POSTGRES_DB:-$POSTGRES_USER}
${asUser("postgres", '"$PGDATA" /var/run/postgresql')}
mkdir -p "$PGDATA"; chmod 700 "$PGDATA" || true
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  if [[ $PGDATA = */docker ]] && grep -q ' /var/lib/postgresql/data ' /proc/self/mountinfo
  then echo 'Error: in 18+, there is an unused mount at /var/lib/postgresql/data' >&2; exit 1; fi
  if [ -z "$POSTGRES_PASSWORD" ] && [ "$POSTGRES_HOST_AUTH_METHOD" != trust ]
  then echo 'Error: Database is uninitialized and superuser password is not specified.' >&2; exit 1; fi
  eval 'initdb --username="$POSTGRES_USER"' "\${POSTGRES_PASSWORD:+--pwfile=<(printenv POSTGRES_PASSWORD)} $POSTGRES_INITDB_ARGS"
  echo "host all all all \${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}" >>"$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
  export PGPASSWORD=$POSTGRES_PASSWORD
  pg_ctl -w -o "$(printf '%q ' "\${@:2}" -c listen_addresses= -p "\${PGPORT:-5432}")" start
  [ "$POSTGRES_DB" = postgres ] || createdb -U "$POSTGRES_USER" "$POSTGRES_DB"
  ${initScripts("sql", 'psql -v ON_ERROR_STOP=1 -U "$POSTGRES_USER" -d "$POSTGRES_DB" -f "$script"')}
  pg_ctl -w -m fast stop; unset PGPASSWORD
fi
exec "$@"`

/** Tags the image as `name`, such as postgres:17, and returns its ID. `isMoved`: it has the volume of version 18. */
export function standInPostgres(socket: string, name: string, { isMoved = false } = {}): Promise<string> {
  if (!postgres) throw new Error("PostgreSQL is not installed; install the package postgresql")
  const home = "/var/lib/postgresql"
  const [volume, data] = isMoved
    ? [home, `${home}/${postgresMajor}/docker`]
    : [`${home}/data`, `${home}/data`]
  return standIn(socket, name, {
    programs: [
      ...[postgres, "/usr/share/postgresql", "/usr/lib/locale/C.utf8"],
      ...globSync(`${dirname(postgres)}/lib/{plpgsql,dict_snowball}.so`),
    ],
    user: "postgres",
    folders: [volume, "/var/run/postgresql"],
    entrypoint: postgresEntrypoint,
    lines: `ENV PATH=/usr/bin:${postgres} LANG=C.UTF-8 PGDATA=${data}\nVOLUME ${volume}\nSTOPSIGNAL SIGINT\nEXPOSE 5432\nCMD ["postgres"]`,
  })
}

const mariadbEntrypoint = `case $1 in -*) set -- mariadbd "$@" ;; esac
[ "$1" = mariadbd ] || exec "$@"
for part in ROOT_PASSWORD RANDOM_ROOT_PASSWORD DATABASE USER PASSWORD; do
  ${fromFiles("MYSQL_$part", "MARIADB_$part")}
  own=MARIADB_$part; old=MYSQL_$part; export "$own=\${!own:-\${!old}}"
done
${asUser("mysql", "/var/lib/mysql /run/mysqld")}
if [ ! -d /var/lib/mysql/mysql ]; then
  [ -z "$MARIADB_RANDOM_ROOT_PASSWORD" ] || MARIADB_ROOT_PASSWORD=$RANDOM$RANDOM$RANDOM
  [ -n "$MARIADB_ROOT_PASSWORD" ] || { echo '[ERROR] Database is uninitialized and password option is not specified' >&2; exit 1; }
  mariadb-install-db --datadir=/var/lib/mysql --force --skip-test-db --skip-name-resolve --auth-root-authentication-method=normal
  "$@" --skip-networking & server=$!
  until mariadb -h localhost -u root -e 'SELECT 1' >/dev/null 2>&1; do kill -0 $server; sleep 0.2; done
  mariadb -h localhost -u root <<SQL
DROP USER IF EXISTS root@'127.0.0.1', root@'::1';
CREATE USER root@'%' IDENTIFIED BY '$MARIADB_ROOT_PASSWORD'; GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION;
ALTER USER root@localhost IDENTIFIED BY '$MARIADB_ROOT_PASSWORD';
\${MARIADB_DATABASE:+CREATE DATABASE $MARIADB_DATABASE;}
\${MARIADB_USER:+CREATE USER $MARIADB_USER IDENTIFIED BY '$MARIADB_PASSWORD'; GRANT ALL ON $MARIADB_DATABASE.* TO $MARIADB_USER;}
SQL
  ${initScripts("sql", 'MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb -h localhost -u root $MARIADB_DATABASE <"$script"')}
  kill $server; wait $server
fi
exec "$@"`

export const standInMariadb = (socket: string, name: string): Promise<string> =>
  standIn(socket, name, {
    programs: [
      "/usr/sbin/mariadbd",
      ...globSync("/usr/bin/{mariadb,mariadb-admin,mariadb-dump,mariadb-install-db,my_print_defaults}"),
      ...globSync("/usr/share/{mysql,mariadb}"),
    ],
    user: "mysql",
    folders: ["/var/lib/mysql", "/run/mysqld"],
    entrypoint: mariadbEntrypoint,
    lines: `RUN printf '[mysqld]\\nskip-name-resolve\\n' >/etc/my.cnf\nENV PATH=/usr/bin:/usr/sbin\nVOLUME /var/lib/mysql\nEXPOSE 3306\nCMD ["mariadbd"]`,
  })

export const standInRedis = (socket: string, name: string): Promise<string> =>
  standIn(socket, name, {
    programs: ["/usr/bin/redis-server", "/usr/bin/redis-cli"],
    user: "redis",
    folders: ["/data"],
    entrypoint: `case $1 in -* | *.conf) set -- redis-server "$@" ;; esac
[ "$1" = redis-server ] || exec "$@"
${asUser("redis", ".")}
exec "$@" --protected-mode no`,
    lines: `VOLUME /data\nWORKDIR /data\nEXPOSE 6379\nCMD ["redis-server"]`,
  })

const mongodbEntrypoint = `case $1 in -*) set -- mongod "$@" ;; esac
[ "$1" = mongod ] || exec "$@"
${asUser("mongodb", "/data/db /data/configdb")}
${fromFiles("MONGO_INITDB_ROOT_USERNAME", "MONGO_INITDB_ROOT_PASSWORD")}
[ -z "$MONGO_INITDB_ROOT_USERNAME" ] || set -- "$@" --auth
if [ ! -e /data/db/WiredTiger ]; then
  mongod --bind_ip 127.0.0.1 --port 27017 & server=$!
  until mongo --quiet --eval 1 >/dev/null 2>&1; do kill -0 $server; sleep 0.2; done
  [ -z "$MONGO_INITDB_ROOT_USERNAME" ] || mongo --quiet admin --eval \\
    'db.createUser({ user: _getEnv("MONGO_INITDB_ROOT_USERNAME"), pwd: _getEnv("MONGO_INITDB_ROOT_PASSWORD"), roles: ["root"] })'
  ${initScripts("js", 'mongo --quiet $MONGO_INITDB_DATABASE "$script"')}
  kill $server; wait $server
fi
exec "$@" --bind_ip_all`

/** `scripts/setup.sh tests` installs version 5, the last one that comes with a shell. */
export const mongodbPrograms = ["mongod", "mongodump", "mongorestore", "mongo"].map((name) =>
  resolve("node_modules/.cache/mongodb-5/bin", name),
)

export const standInMongodb = (socket: string, name: string): Promise<string> =>
  standIn(socket, name, {
    programs: mongodbPrograms,
    user: "mongodb",
    folders: ["/data/db", "/data/configdb"],
    entrypoint: mongodbEntrypoint,
    lines: `RUN ln -sf ${mongodbPrograms.join(" ")} /usr/local/bin/
ENV PATH=/usr/local/bin:/usr/bin HOME=/data/db\nVOLUME /data/db /data/configdb\nEXPOSE 27017\nCMD ["mongod"]`,
  })

type Parts = {
  readonly programs: readonly string[]
  /** It has the ID 999, and owns `folders`. */
  readonly user: string
  readonly folders: readonly string[]
  readonly entrypoint: string
  readonly lines: string
}

async function standIn(socket: string, name: string, parts: Parts): Promise<string> {
  const { programs, user, folders, entrypoint, lines } = parts
  const [context, signal] = [mkdtempSync(join(tmpdir(), "immunity-stand-in-")), AbortSignal.timeout(600_000)]
  using _ = { [Symbol.dispose]: () => rmSync(context, { recursive: true }) }
  writeFileSync(join(context, "entrypoint"), `#!/usr/bin/env bash\nset -e\n${entrypoint}\n`, { mode: 0o755 })
  writeFileSync(
    join(context, "Dockerfile"),
    `FROM ${await buildBaseImage(socket, [...tools, ...programs])}
RUN printf '${user}:x:999:999::${folders[0]}:/bin/sh\\nnobody:x:65534:65534::/:/none\\n' >>/etc/passwd && echo ${user}:x:999: >>/etc/group \\
  && mkdir -p /docker-entrypoint-initdb.d ${folders.join(" ")} && chown ${user}:${user} ${folders.join(" ")} && chmod 1777 /tmp ${folders.join(" ")}
COPY entrypoint /usr/local/bin/docker-entrypoint.sh
WORKDIR /
ENTRYPOINT ["/usr/local/bin/docker-entrypoint.sh"]
${lines}
`,
  )
  const id = await buildImage(
    socket,
    { context, commit: undefined, network: "none" },
    () => undefined,
    signal,
  )
  const { repository: repo, tag } = splitImage(name)
  await callEngine(socket, { method: "POST", path: `/images/${id}/tag`, query: { repo, tag }, signal })
  return id
}
