import type { OfficialImage, Start } from "../official-image.ts"
import { importFile, reportFile } from "../shell.ts"
import { countKeysWith, scripts } from "./scripts.ts"

const client = '"$(command -v redis-cli || command -v valkey-cli || echo keydb-cli)" -p "$PORT"'
/** The variables may have a password that the server was never given. */
const signIn = `unset REDISCLI_AUTH; case $(${client} ping 2>&1) in *NOAUTH*) export REDISCLI_AUTH="$PASSWORD" ;; esac
setting() { ${client} config get "$1" | sed -n 2p; }`
const ping = `reply=$(${client} ping); [ "$reply" = PONG ] || { echo "error: $reply" >&2; exit 1; }`
/** The server must not overwrite its files with what it has in memory when it stops. */
const stopSaving = `saves=$(setting save); [ "$(${client} config set save '')" = OK ]`

export const officialImage: OfficialImage = {
  variables: /^(REDIS|VALKEY)_(PASSWORD|ARGS|EXTRA_FLAGS)(_FILE)?$/,
  dataFolder: () => "/data",
  loginOf: (start) => ({ user: "default", password: passwordOf(start), database: "0" }),
  scripts: {
    locate: `${signIn}\n${ping}\nsetting dir`,
    // The server reads the file at its next start. An append-only file may begin with a snapshot.
    populate: `${signIn}\n${stopSaving}
folder=$(setting dir); file=$(setting dbfilename)
if [ "$(setting appendonly)" = yes ]; then
  [ "$(${client} config set appendonly no)" = OK ]
  parts=$(setting appenddirname); [ -z "$parts" ] || rm -r "$folder/$parts"
  file=$(setting appendfilename); file=\${file:-appendonly.aof}
elif [ -z "$saves" ]; then exit; fi
cp ${importFile} "$folder/$file"; chmod 666 "$folder/$file"`,
    examine: `${signIn}\n${stopSaving}
[ -n "$saves" ] || [ "$(setting appendonly)" = yes ] || printf 'volatile\\nnote\\tIts settings turn persistence off, so it starts empty.\\n' >>${reportFile}
${countKeysWith(client)}`,
    probe: `${signIn}\n${ping}`,
    probeIntervalMs: scripts.probeIntervalMs,
    ping: scripts.ping,
    dump: `${signIn}\nfile=$(mktemp export.XXXXXX); exec 7<"$file"; rm "$file"; ${client} --rdb /proc/self/fd/7 >&2; exec cat <&7`,
    console: `${signIn}\nexec ${client}`,
  },
}

/** The image has no variable for it, so it is in an argument, a shell command or a mounted file of settings. */
function passwordOf({ env, words, fileAt }: Start): string {
  const given = words[words.indexOf("--requirepass") + 1]
  if (words.includes("--requirepass") && given !== undefined) return given
  const command = [...words, env.REDIS_ARGS, env.VALKEY_EXTRA_FLAGS].join(" ")
  const settings = command.match(/\/[^\s"']+\.conf\b/g)?.map(fileAt) ?? []
  const [, file, single, double, bare] =
    /--requirepass\s+(?:"?\$\((?:cat|<)\s*([^\s)]+)\)|'([^']*)'|"([^"]*)"|([^\s;]+))/.exec(command) ?? []
  return (
    (file && fileAt(file.replace(/\$\{?(\w+)\}?/, (_, name: string) => env[name] ?? ""))?.trimEnd()) ??
    single ??
    (double ?? bare)?.replaceAll(/\$\{?(\w+)\}?/g, (_, name: string) => env[name] ?? "") ??
    /^\s*requirepass\s+(["']?)(.*?)\1\s*$/m.exec(settings.join("\n"))?.[2] ??
    env.REDIS_PASSWORD ??
    env.VALKEY_PASSWORD ??
    ""
  )
}
