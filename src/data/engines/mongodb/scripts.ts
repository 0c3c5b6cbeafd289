import { serviceLogin as app } from "../../../core/model/services.ts"
import { shellQuoted } from "../../../core/model/shell.ts"
import type { Scripts } from "../scripts.ts"
import { importFile, reportFile, withPrivateServer } from "../shell.ts"

export const mongoShell = '"$(command -v mongosh || echo mongo)" --quiet --norc'
const mongod = 'mongod --config mongod.yaml "$@" --dbpath db --nounixsocket --port "$PORT"'

export const systemDatabases: readonly string[] = ["admin", "config", "local"]

/** Documents must not expire before they are counted. */
const withServer = (settings: string, work: string): string =>
  `url="mongodb://$(echo "$SOCKETS/server.sock" | sed 's|/|%2F|g')"
${withPrivateServer(`${mongod} --bind_ip "$SOCKETS/server.sock" --setParameter ttlMonitorEnabled=false ${settings}`, `${mongoShell} "$url" --eval 1`, work)}`

const writeLogin = (file: string): string =>
  `echo "if (!db.getSiblingDB('admin').auth('${app}', '$PASSWORD')) quit(1);" >${file}`
export const countCollections = String.raw`for (const { name: database } of db.adminCommand({ listDatabases: 1 }).databases)
  if (!${JSON.stringify(systemDatabases)}.includes(database))
    for (const { name } of db.getSiblingDB(database).getCollectionInfos({ type: "collection" }))
      if (!name.startsWith("system.")) {
        const rows = db.getSiblingDB(database).getCollection(name).countDocuments({})
        print(["table", database, name.replace(/[\t\r\n]/g, " "), rows].join("\t"))
      }`

/** It is a replica set of one member, because transactions and consistent dumps need the log of operations. */
export const scripts: Scripts = {
  initialize: `command -v mongosh || command -v mongo || { echo 'error: mongosh is not installed; install it beside mongod' >&2; exit 1; }
mkdir db; echo "$PASSWORD" >key; echo "password: '$PASSWORD'" >login.yaml
echo 'storage: { wiredTiger: { engineConfig: { cacheSizeGB: 0.25 } } }' >mongod.yaml
echo "var admin = db.getSiblingDB('admin'); if (admin.getUser('${app}')) admin.dropUser('${app}')
admin.createUser({ user: '${app}', pwd: '$PASSWORD', roles: ['root'] })" >user.js
echo "if (!db.getSiblingDB('admin').auth('${app}', '$PASSWORD')) quit(1)
if (db.isMaster().isreplicaset) rs.initiate({ _id: '${app}', members: [{ _id: 0, host: '127.0.0.1:$PORT' }] })
quit(db.isMaster().ismaster ? 0 : 1)" >probe.js`,
  populate: withServer(
    "",
    `old=; set --; [ ! -e ${importFile}.oplog ] || set -- --oplogReplay
[ ! -e ${importFile}.renamed ] || old=$(cat ${importFile}.renamed)
if [ -e ${importFile} ]; then
  # A replay cannot rename, so the database is copied after it.
  [ -z "$old" ] || [ $# = 1 ] || set -- --nsFrom="$old.*" --nsTo='${app}.*' --nsExclude='admin.*' --nsExclude='config.*'
  mongorestore --uri="$url" --archive=${importFile} --stopOnError "$@"
  if [ -n "$old" ] && [ $# = 1 ]; then
    mongodump --quiet --uri="$url" --db="$old" --archive=${importFile}
    mongorestore --uri="$url" --archive=${importFile} --stopOnError --nsFrom="$old.*" --nsTo='${app}.*'
    ${mongoShell} "$url/$old" --eval 'db.dropDatabase(); db.getSiblingDB("admin").system.users.deleteMany({})'
  fi
fi
rm -f ${importFile}.oplog ${importFile}.renamed
${mongoShell} "$url" user.js`,
  ),
  examine: withServer(
    "--auth",
    `${writeLogin("count.js")}; printf '%s\\n' ${shellQuoted(countCollections)} >>count.js
${mongoShell} "$url" count.js >>${reportFile}`,
  ),
  serve: `exec ${mongod} --bind_ip "$BIND,$SOCKETS/server.sock" --filePermissions 0777 --replSet ${app} --keyFile key --oplogSize 990 --quiet`,
  probe: `exec ${mongoShell} --port "$PORT" probe.js`,
  // Its shell needs a second of CPU time to start.
  probeIntervalMs: 300_000,
  listDatabases: `${writeLogin("list.js")}; echo 'db.adminCommand({ listDatabases: 1 }).databases.forEach(({ name }) => print(name))' >>list.js
exec ${mongoShell} --port "$PORT" list.js`,
  dump: `exec mongodump --host 127.0.0.1 --port "$PORT" -u ${app} --config login.yaml --authenticationDatabase admin --oplog --archive`,
  console: `${writeLogin("login.js")}; exec ${mongoShell} --port "$PORT" --shell ${app} login.js`,
  stopSignal: "SIGTERM",
}
