import { imageOf, serviceEngines, serviceLogin } from "../../../core/model/services.ts"
import type { Engine } from "../engine.ts"
import { officialImage } from "./official-image.ts"
import { readDump } from "./read-dump.ts"
import { scripts } from "./scripts.ts"

export const mysql: Engine = {
  title: "MySQL or MariaDB",
  port: serviceEngines.mysql.port,
  schemes: ["mysql", "mysql2", "mariadb", "trilogy"],
  programs: ["mariadbd", "mysqld"],
  folders: ["/usr/sbin", "/usr/libexec"],
  package: "mariadb-server",
  url: ({ user, password, host, port, database }) =>
    `mysql://${user}:${password}@${host}:${port}/${database}`,
  signs: {
    drivers:
      /["'](mysql2?|mariadb|trilogy)["']|pymysql|mysqlclient|aiomysql|mysql.connector|flask.mysql|driver\/mysql|\bmysqli(_connect)?\s*\(|["']mysql:(host|dbname)/i,
    word: /MYSQL|MARIA|JAWSDB|CLEARDB/i,
    refusedLogin: /Access denied for user|ER_NOT_SUPPORTED_AUTH_MODE/,
  },
  scripts,
  officialImage,
  readDump,
  dumpCommand: "mysqldump --single-transaction --routines --events --result-file=FILE DATABASE",
  withoutDurability: {
    args: "--loose-innodb-log-file-size=16M --innodb-flush-log-at-trx-commit=0",
    client: `MYSQL_PWD="$PASSWORD" $(command -v mariadb || echo mysql) --no-defaults -N --socket="$SOCKETS/server.sock" -u ${serviceLogin}`,
  },
  // Distributions install MariaDB for MySQL, and it needs less memory.
  image: imageOf({ engine: "mariadb" }),
  server: `set -- --no-defaults --datadir="$PWD/data" --innodb-log-file-size=16M --innodb-flush-log-at-trx-commit=0
      if command -v mariadb-install-db; then mariadb-install-db "$@"; else mysqld "$@" --initialize-insecure; fi &&
      $(command -v mariadbd || echo mysqld) "$@" --skip-grant-tables --skip-networking --character-set-server=utf8mb4 --socket="$SOCKETS/mysql.sock"`,
  socket: "mysql.sock",
  usualSockets: ["/run/mysqld/mysqld.sock", "/tmp/mysql.sock"],
  sql: {
    client: '$(command -v mariadb || echo mysql) --no-defaults --force -N --socket="$SOCKETS/mysql.sock"',
    systemDatabase: "mysql",
    createDatabase: (name) => `CREATE DATABASE IF NOT EXISTS \`${name}\`;`,
  },
}
