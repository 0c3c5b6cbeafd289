import type { Scripts } from "../scripts.ts"
import { importFile, reportFile, withPrivateServer } from "../shell.ts"

const redisServer =
  '"$(command -v redis-server || echo valkey-server)" ./redis.conf "$@" --unixsocket "$SOCKETS/server.sock"'
const redisClient =
  'REDISCLI_AUTH="$PASSWORD" "$(command -v redis-cli || echo valkey-cli)" -s "$SOCKETS/server.sock"'
const redisPing = `[ "$(${redisClient} ping)" = PONG ]`

/** The entrypoint of the official image loads these, since version 8. Without them, their keys cannot be read. */
const addModules = `for module in "\${PROGRAMS%/*}"/lib/redis/modules/*.so; do
  case "$*" in *"\${module##*/}"*) ;; *) [ ! -x "$module" ] || set -- "$@" --loadmodule "$module" ;; esac
done`
const appends = `${redisClient} info persistence | grep -q aof_enabled:1`
const saves = `${redisClient} config get save | grep -q '^[0-9]'`

/** No key may go before it is counted. A replica lets nothing expire, and this one never reaches a master. */
const withServer = (work: string): string => `${addModules}
${withPrivateServer(`${redisServer} --port 0 --maxmemory 0 --replicaof 127.0.0.1 0`, redisPing, work)}`

export const countKeysWith = (
  client: string,
): string => `${client} info keyspace | while IFS=':=,' read -r name _ keys _ expiring _; do
  case $name in db*) printf 'table\\t%s\\tkeys\\t%s\\t%s\\n' "\${name#db}" "$keys" "$expiring" >>${reportFile} ;; esac
done`

/** It may hold a queue of jobs, so each write is on the disk before it is acknowledged. */
export const scripts: Scripts = {
  initialize: `printf '%s\\n' "requirepass $PASSWORD" 'appendonly yes' 'appendfsync always' 'save ""' 'unixsocketperm 777' 'repl-diskless-sync-delay 0' >redis.conf`,
  // The declared arguments decide which of the two files the server reads. An append-only file may begin with a snapshot.
  populate: `if [ -e ${importFile} ]; then ln ${importFile} appendonly.aof; mv ${importFile} dump.rdb; fi
${withServer(`if ${appends}; then rm -f dump.rdb; else rm -f appendonly.aof; ${saves} || rm -f dump.rdb; fi`)}`,
  examine: withServer(
    `${appends} || ${saves} || printf 'volatile\\nnote\\tIts args turn persistence off, so it starts empty.\\n' >>${reportFile}
${countKeysWith(redisClient)}`,
  ),
  serve: `${addModules}
exec ${redisServer} --bind "$BIND" --port "$PORT"`,
  probe: redisPing,
  probeIntervalMs: 15_000,
  ping: Buffer.from("PING\r\n"),
  dump: `file=$(mktemp export.XXXXXX); exec 7<"$file"; rm "$file"; ${redisClient} --rdb /proc/self/fd/7 >&2; exec cat <&7`,
  console: redisClient,
  stopSignal: "SIGTERM",
}
