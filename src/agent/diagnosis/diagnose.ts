import { stripVTControlCharacters } from "node:util"
import { splitLine } from "../../core/model/compose/logs.ts"

/** A common reason why an application does not start, as far as its own output names it. */
export type Cause =
  /** `path` is relative if it is inside the release; absent if the line names none. */
  | { readonly kind: "read-only"; readonly path: string | undefined; readonly isFolder: boolean }
  | { readonly kind: "missing-variable"; readonly name: string }
  | { readonly kind: "missing-program"; readonly name: string }
  | { readonly kind: "missing-package"; readonly name: string }
  | { readonly kind: "rejected-host"; readonly host: string | undefined }
  | { readonly kind: "unknown-option"; readonly option: string }
  | { readonly kind: "port-unavailable" }
  | { readonly kind: "database-unreachable" }
  | { readonly kind: "missing-database" | "missing-user" | "missing-table"; readonly name: string }
  | { readonly kind: "missing-file"; readonly path: string }
  | { readonly kind: "connections-exhausted" }
  | { readonly kind: "out-of-memory" }

export type Diagnosis = {
  /** The line that names the failure; else the last line with content. */
  readonly line: string
  /** Whether `line` reads like an error. */
  readonly isError: boolean
  readonly cause: Cause | undefined
}

/** Lines that follow a failure without naming it: stack frames, an error's properties, npm's footer, brackets. */
const besides =
  /^\s*(at |from \S+:\d+|\S+\.rb:\d+:in [`'][^']*'$|File ".*", line \d|\.\.\. \d+ (more|common frames)|#\d+ |Node\.js v\d|[\])}{([,;^~\s]*$|Emitted 'error' event|throw er;|\(See full trace|Tasks: TOP|npm (error|ERR!) (A complete log|errno|syscall|code|path|command)|make(\[\d+\])?: \*\*\*|error: Recipe)|^\s+\w+: .*,$|^\s+(\w+: )?["'`].*(\+|more characters)$|^\s+(routine|code|errno|syscall|path|port|requireStack): /
/** With these lines, a package manager or a process manager reports that the application or its build has failed. */
const footer =
  /^npm (error|ERR!)( *$| +(Lifecycle script|workspace|location|in workspace|at location|Failed at|This is probably|Exit status|signal|Error: command failed|\S+_logs\/|\S+@\S+ \S+: `|\[-|-[-\w]|Usage|Options|aliases|Run "npm help|Clean install|npm ci$|For a full report| {2}))|ELIFECYCLE|ERR_PNPM_RECURSIVE_\w+FAIL|^error Command failed|^info Visit|YN0000: |YN0035: . {3}|\b[eE]xit(ing|ed)? with (error |exit )?code|Worker (failed to boot|\(pid:\d+\) (exited|was sent))|Shutting down: Master|\bHaltServer\b|^During handling of|^The above exception|^Traceback \(|Build failed because of|Build error occurred|build worker exited/
const exceptionPattern =
  /(\wError|Exception|ImproperlyConfigured)( \[\w+\])?: |^\s*(Error|error|panic)( \[\w+\])?: |Fatal error: |\berror TS\d+|^Type error: /
const errorPattern =
  /\b(error|fatal|failed|failure|exception|panic|not found|cannot|denied|refused)\b|(Error|Exception)[:)]/i
/** Django's checks state their level only in an ID, such as `(security.W004)`. */
const warningPattern = /\bwarn(ing)?\b|\.W\d{3}\)/i

const maxLineLength = 1_000
const linesSearched = 30

/** Explains a failure from the end of a log. Undefined if the log is empty. A test's output has other causes. */
export function diagnose(log: string, { knownCauses = true } = {}): Diagnosis | undefined {
  const all = linesOf(log)
  // Python prints each frame's code below it.
  const isCode = (line: string, index: number): boolean =>
    /^\s/.test(line) && /^\s+File ".*", line \d/.test(all[index - 1] ?? "")
  const lines = all
    .filter((line, index) => !besides.test(line) && !footer.test(line) && !isCode(line, index))
    .slice(-linesSearched)
  const known = lines
    .filter((line) => knownCauses && (!warningPattern.test(line) || /\bPHP\b/.test(line)))
    .flatMap(explained)
    .at(-1)
  if (known) return known
  const error =
    lines.findLast((line) => exceptionPattern.test(line)) ??
    lines.find((line) => /^npm (error|ERR!) /.test(line)) ??
    lines.slice(-12).findLast((line) => errorPattern.test(line))
  const line = error ?? lines.at(-1) ?? all.at(-1)
  return line === undefined
    ? undefined
    : { line: quoted(line), isError: error !== undefined, cause: undefined }
}

/** Every line with a known cause, for the log of an instance that is running. */
export const causesIn = (log: string): readonly Diagnosis[] => linesOf(log).flatMap(explained)

const linesOf = (log: string): readonly string[] =>
  log
    .split(/[\r\n]/)
    .map((line) => stripVTControlCharacters(splitLine(line.slice(0, maxLineLength)).text))
    .filter((line) => line.trim() !== "")

function explained(line: string): readonly Diagnosis[] {
  for (const [pattern, causeOf] of rules) {
    const match = pattern.exec(line)
    if (match)
      return [{ line: quoted(line), isError: true, cause: causeOf(match.slice(1).find(Boolean) ?? "", line) }]
  }
  return []
}

/** A message is stored for good, so it does not even reveal the length of a secret. */
const quoted = (line: string): string =>
  line
    .trim()
    .replaceAll(releaseFolder, "")
    .replaceAll(/\*{4,}/g, "***")
    .slice(0, 300)

const releaseFolder = /(?<![\w.-])\/[^\s'"`:]*\/run\/[a-z0-9-]+\/app\/(\.\/)?/g

const variable = "\\b(?!GIT_DISCOVERY)([A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+|SECRET|TOKEN)\\b"
const anyOf = (...patterns: readonly string[]): RegExp => new RegExp(patterns.join("|"))

/** The first rule that matches a line applies. `text` is its first captured group. */
const rules: readonly (readonly [pattern: RegExp, cause: (text: string, line: string) => Cause])[] = [
  [
    /heap out of memory|OutOfMemoryError|\b(No)?MemoryError\b|Cannot allocate memory|runtime: out of memory|Allowed memory size of \d+ bytes exhausted/,
    () => ({ kind: "out-of-memory" }),
  ],
  [
    /EADDRINUSE|address already in use|listen EACCES|\bbind\b.{0,60}permission denied|permission denied.{0,20}\bbind\b|Port \d+ (is|was) already in use/i,
    () => ({ kind: "port-unavailable" }),
  ],
  [
    /\b(?:sh|bash|dash): (?:(?:line )?\d+: )?(?:exec: )?(\S+): (?:(?:command )?not found|Permission denied)|\benv: \W?([\w.-]+)\W?: No such file|\bspawn (\S+) ENOENT|exec: "([^"]+)": executable file not found|bundler: command not found: (\S+)/,
    (name) => ({ kind: "missing-program", name }),
  ],
  [
    /Cannot find (?:module|package) '([^'./][^']*)'|No module named '?([\w.]+)|cannot load such file -- (\S+)|Could not find gem '([\w-]+)|Can't locate (\S+\.pm) in @INC/,
    (name) => ({ kind: "missing-package", name }),
  ],
  [
    /Invalid HTTP_HOST header: '([^']*)'|Blocked hosts?: (\S+)|This host \("([^"]*)"\) is not allowed|Untrusted Host "([^"]*)"|Invalid host header|Host not permitted/i,
    (host) => ({ kind: "rejected-host", host: host.replace(/:\d+$/, "") || undefined }),
  ],
  [/Missing `secret_key_base`/, () => ({ kind: "missing-variable", name: "SECRET_KEY_BASE" })],
  [/No application encryption key has been specified/, () => ({ kind: "missing-variable", name: "APP_KEY" })],
  [
    anyOf(
      `(?:KeyError|key not found|[Vv]ariable not found|[Cc]ould not resolve placeholder|[Mm]issing|[Pp]lease (?:set|define|provide)|[Ss]et the)\\W{1,4}(?:(?:required|the|env|environment|variables?|vars?|keys?)\\W{1,4}){0,4}${variable}`,
      `${variable}\\W{1,3}(?:(?:env|environment|variable|var|setting) ){0,2}(?:(?:is|was) (?:not (?:set|defined|configured|provided)|required|missing|undefined|empty|not exported by "[^"]*env)|not (?:set|found|defined)|must (?:be (?:set|defined|provided)|not be empty)|parameter (?:null or )?not set)`,
    ),
    (name) => ({ kind: "missing-variable", name }),
  ],
  [
    /(?:unknown|unrecognized|invalid|illegal|no such|unexpected|unsupported|bad) (?:option(?: name)?|flag|arguments?)\W{1,4}?(--?[\w.-]+)|flag provided but not defined: (-[\w.-]+)|Unknown (?:arguments?|option): ([\w.-]+)/i,
    (option) => ({ kind: "unknown-option", option: option.replace(/^-+/, "") }),
  ],
  [
    /database \W{1,2}([\w.-]+)\W{1,2} does not exist|Unknown database \W{1,2}([\w.-]+)/,
    (name) => ({ kind: "missing-database", name }),
  ],
  [/role \W{1,2}([\w.-]+)\W{1,2} does not exist/, (name) => ({ kind: "missing-user", name })],
  [
    /relation \W{1,2}([\w.]+)\W{1,2} does not exist|Table \W{1,2}([\w.-]+)\W{1,2} doesn.{1,2}t exist|no such table: ([\w.]+)|The table `([\w.]+)` does not exist/,
    (name) => ({ kind: "missing-table", name }),
  ],
  [
    /Cannot find module '([./][^']*)'|ENOENT: no such file or directory, open '([^']*\.env[\w.]*)'|open (\S*\.env): no such file|node: (\S*\.env\S*): not found|No such file or directory: '([^']*\.env)'|(?:[Ee]rror loading|[Cc]ould(?:n't| not) find) (\.env) file/,
    (path) => ({ kind: "missing-file", path: path.replace(releaseFolder, "") }),
  ],
  [
    /too many (?:clients|(?:database )?connections)|remaining connection slots are reserved|max_user_connections|max_client_conn|max number of clients reached|ER_CON_COUNT_ERROR/i,
    () => ({ kind: "connections-exhausted" }),
  ],
  [
    /(ECONNREFUSED|ENETUNREACH|refused|unreachable).{0,80}\b(5432|3306|6379|27017)\b|\b(5432|3306|6379|27017)\b.{0,80}(refused|unreachable)|connection to server (at|on socket) .* failed|could not translate host name|Can't (connect to (local )?(MySQL |MariaDB )?server|reach database server)|mysqli?_(real_)?connect\(\)|SQLSTATE\[\w+\] \[2002\]|Error establishing a database connection|settings\.DATABASES is improperly configured|Communications link failure|Mongo\w*(ServerSelection|Network)Error|querySrv E|SequelizeHostNotFound/i,
    () => ({ kind: "database-unreachable" }),
  ],
  [
    /\bEROFS\b|\bEACCES\b|read-only file system|permission denied(?! for | \(publickey)|AccessDeniedException: \/|readonly database|unable to open database file|SQLITE_CANTOPEN|is not writ[e]?able/i,
    (_, line) => ({ kind: "read-only", path: pathIn(line), isFolder: /mkdir|directory|folder/i.test(line) }),
  ],
]

/** Where Node, Python, Ruby, Go, PHP and Java put the path in an error about a file. */
const pathPatterns: readonly RegExp[] = [
  /(?:denied|file system)[,:] (?:\w+ )?['"]([^'"]+)['"]/i,
  / @ \w+ - (\S+)/,
  /\b(?:mkdir|open|create|chmod|rename) "?([^\s":]+)"?: (?:permission denied|read-only)/,
  /\b(?:fopen|file_put_contents)\(([^)]+)\)/,
  /Exception: (\S+)(?: \((?:Permission denied|Read-only)|$)/,
  /(?:cannot (?:create|touch)(?: directory| regular file)?) ['‘]?([^\s'’:]+)/,
  /["'](\S+)["'] (?:directory )?is not writ/,
]

const pathIn = (line: string): string | undefined =>
  pathPatterns
    .flatMap((pattern) => pattern.exec(line)?.[1] ?? [])[0]
    ?.replace(releaseFolder, "")
    .replace(/^\.\//, "")
