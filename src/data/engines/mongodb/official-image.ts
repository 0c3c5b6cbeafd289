import { shellQuoted } from "../../../core/model/shell.ts"
import { type OfficialImage, realServerHost } from "../official-image.ts"
import { importFile, reportFile } from "../shell.ts"
import { countCollections, mongoShell, scripts } from "./scripts.ts"

const address = `--host ${realServerHost} --port "$PORT"`
const variable = (name: string): string =>
  `(typeof process === "object" ? process.env.${name} : _getEnv("${name}"))`
/** mongosh throws where the older shell returns 0. */
const signIn = `if (${variable("LOGIN")} && !db.getSiblingDB("admin").auth(${variable("LOGIN")}, ${variable("PASSWORD")})) quit(1)
db.getMongo().setReadPref("primaryPreferred");`
const run = (code: string, options = ""): string =>
  `HOME=$PWD ${mongoShell} ${address} ${options} --eval ${shellQuoted(`${signIn}\n${code}; undefined`)}`
/** mongosh cannot try a second password after a refused one. */
const choosePassword = `[ "$FORMER_PASSWORD" = "$PASSWORD" ] || ${run("")} >/dev/null 2>&1 || PASSWORD=$FORMER_PASSWORD`

/** Sets the arguments of mongodump and mongorestore. They read the password from a file that has no name. */
const toolArguments = `set -- ${address}
if [ -n "$LOGIN" ]; then
  file=$(mktemp login.XXXXXX); exec 7<"$file"
  printf "password: '%s'\\n" "$(printf %s "$PASSWORD" | sed "s/'/''/g")" >"$file"; rm "$file"
  set -- "$@" -u "$LOGIN" --authenticationDatabase admin --config /proc/self/fd/7
fi`

/** A replica set is initiated by a health check or a script, which do not run before a dump is loaded. */
const initiate = `if (db.isMaster().isreplicaset) {
  const { replSet, replSetName } = db.adminCommand({ getCmdLineOpts: 1 }).parsed.replication
  rs.initiate({ _id: replSet || replSetName, members: [{ _id: 0, host: ${variable("SERVICE")} + ":" + ${variable("PORT")} }] })
}`
const awaitPrimary = "for (let waited = 0; waited < 600 && !db.isMaster().ismaster; waited++) sleep(100)"

const changePassword = `${awaitPrimary}
if (${variable("LOGIN")}) db.getSiblingDB("admin").changeUserPassword(${variable("LOGIN")}, ${variable("STATEMENTS")})`

export const officialImage: OfficialImage = {
  variables: /^MONGO(DB)?_INITDB_/,
  dataFolder: () => "/data/db",
  loginOf: ({ env }) => ({
    user: env.MONGO_INITDB_ROOT_USERNAME || env.MONGODB_INITDB_ROOT_USERNAME || "",
    password: env.MONGO_INITDB_ROOT_PASSWORD || env.MONGODB_INITDB_ROOT_PASSWORD || "",
    // MONGO_INITDB_DATABASE is only for init scripts, and need not be the application's.
    database: "",
  }),
  passwordChange: {
    statements: ({ password }) => password,
    code: `${choosePassword}\n${run(changePassword)}`,
  },
  scripts: {
    locate: run(`print((db.adminCommand({ getCmdLineOpts: 1 }).parsed.storage || {}).dbPath || "/data/db")`),
    populate: `${run(`${initiate}\n${awaitPrimary}\ndb.adminCommand({ setParameter: 1, ttlMonitorEnabled: false })`)}
${toolArguments}
[ ! -e ${importFile}.oplog ] || set -- "$@" --oplogReplay
mongorestore "$@" --archive=${importFile} --stopOnError; rm -f ${importFile}.oplog`,
    examine: `${choosePassword}\n${run(`if (db.isMaster().setName) ${awaitPrimary}\n${countCollections}`)} >>${reportFile}`,
    probe: `HOME=$PWD exec ${mongoShell} ${address} --eval 1`,
    probeIntervalMs: scripts.probeIntervalMs,
    // Only a replica set has the log of operations that makes a dump consistent across collections.
    dump: `kind=$(${run('print(db.isMaster().setName ? "replica set" : "standalone")')})
${toolArguments}
case $kind in *"replica set"*) set -- "$@" --oplog ;; esac
exec mongodump "$@" --archive`,
    console: run("", "--shell"),
  },
}
