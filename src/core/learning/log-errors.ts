import { splitLine } from "../model/compose/logs.ts"
import type { Counts } from "../model/signals.ts"

/** An error in the logs of a release, with the repetitions of its message. */
export type LoggedError = {
  /** The first line, as it was logged last. */
  readonly message: string
  /** The time and request path that the line names. */
  readonly at?: string | undefined
  readonly path?: string | undefined
  readonly count: number
  /** The release before did not log it. */
  readonly isNew: boolean
}

const maxShown = 20
const longest = 300
const longestLine = 4_096

const errorPattern =
  /\b(error|exception|panic|fatal|traceback|unhandled|segfault|out of memory)\b|\b\w+(Error|Exception)\b|"level":\s*("(error|fatal)"|[56]0\b)/i
/** The lines of a stack trace belong to the error above them. */
const isStack = /^\s+(at |File "|\.\.\. \d+ more)|^\s*\^+\s*$/
const time = /\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?/
/** Mentions of an error that report none: empty fields, and URLs, which clients choose. */
const notAnError = /\b(0|no) errors?\b|\berror"?[:=] ?(null|false|<nil>|nil|none|""|0\b)|\/[^\s"]*/gi
const lowerLevel =
  /"level":\s*("(trace|debug|info|warn|warning)"|[1-4]0\b)|\blevel=(debug|info|warn)|^[^A-Za-z]*(T[\d:.]+Z?\W*)?(debug|info|warn|warning)\b/i
const accessLog = /"[A-Z]+ \S+ HTTP\/[\d.]+" \d{3} /
const colours = new RegExp(`${String.fromCharCode(27)}\\[[\\d;]*m`, "g")

/** Errors by their message, those that only the new release logs first, then by how often they came. */
export function errorsIn(log: string, before: string): readonly LoggedError[] {
  const known = new Set([...linesOf(before)].map(signatureOf))
  const found = new Map<string, LoggedError>()
  for (const line of linesOf(log)) {
    const kind = signatureOf(line)
    const at = time.exec(line)?.[0]
    const path = /\b(?:GET|HEAD|POST|PUT|PATCH|DELETE) (\/[^\s"?]*)|"(?:url|path)":\s*"(\/[^"?]*)/.exec(line)
    found.set(kind, {
      message: inContainer(splitLine(line).container, messageOf(splitLine(line).text)),
      at,
      path: path?.[1] ?? path?.[2],
      count: (found.get(kind)?.count ?? 0) + 1,
      isNew: !known.has(kind),
    })
  }
  return [...found.values()]
    .sort((a, b) => Number(b.isNew) - Number(a.isNew) || b.count - a.count)
    .slice(0, maxShown)
}

/** Next.js logs this for an old tab's action, which the router then sends to the release that has it. */
const unknownServerAction = "Failed to find Server Action"

/** Error lines by their signature. */
export function countErrors(log: string): Counts {
  const groups = Map.groupBy(
    linesOf(log).filter((line) => !line.includes(unknownServerAction)),
    signatureOf,
  )
  const frequent = [...groups].sort(([, a], [, b]) => b.length - a.length).slice(0, maxShown)
  return Object.fromEntries(frequent.map(([signature, lines]) => [signature, lines.length]))
}

/** The lines that report an error. Those of a group keep the name of their container. */
function linesOf(log: string): readonly string[] {
  const inTraceback = new Set<string | undefined>()
  return log
    .split("\n")
    .map((line) => line.slice(0, longestLine).replace(colours, ""))
    .filter((whole) => {
      const { container, text: line } = splitLine(whole)
      // Python names the exception below its stack, and not every exception is called an error.
      if (inTraceback.has(container) && /^\s/.test(line)) return false
      const endsTraceback = inTraceback.delete(container) && /^[\w.]+(:|\s*$)/.test(line)
      if (line.includes("Traceback (most recent call last)")) inTraceback.add(container)
      return endsTraceback || reportsError(line)
    })
}

const reportsError = (line: string): boolean =>
  errorPattern.test(line) &&
  !isStack.test(line) &&
  !lowerLevel.test(line) &&
  !accessLog.test(line) &&
  errorPattern.test(line.replace(notAnError, ""))

/** The words in the dates of syslog, Apache and PHP, which would give an error a new signature every day. */
const dateInWords =
  /\b((Mon|Tue|Wed|Thu|Fri|Sat|Sun),? +(\d+ +)?)?(Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec) +\d+|(?<=\d) +[AP]M\b/g

const passwordLabel = "(?:pass(?:word|wd|phrase)|pwd|secret)"
const label = `(?:${passwordLabel}|token|(?:\\b|_|api)key|\\b(?:bearer|user|name|username))`
/** The word after a label, unless it is a label itself, as in `user password swordfish`. */
const labelledValue = new RegExp(
  `(?<=${passwordLabel}) +(?:is|was|of):? +\\S+|(?<=${label})(?: *[:=])? +(?!\\w*${label}\\b)\\S+`,
  "gi",
)

/** Base64 and tokens have far more capitals than an identifier does. */
const looksRandom = (word: string): boolean =>
  word.length >= 12 &&
  /[a-z]/.test(word) &&
  word.replaceAll(/[^A-Z]/g, "").length >= 0.4 * word.length &&
  !/(Error|Exception):?$/.test(word)

/**
 * The signature of an error: the first plain words of its message. Values of any kind are left out, because they
 * vary and may be personal or secret, and signatures are stored.
 */
export function signatureOf(whole: string): string {
  const { container, text: line } = splitLine(whole)
  const words = messageOf(line)
    .replace(time, "")
    .replace(dateInWords, "")
    .replace(/"[^"]*"|`[^`]*`|(?<!\w)'[^']*'/g, " ")
    .replace(labelledValue, "")
    .replace(/\bBasic +\S+[A-Z]\S*/g, "Basic")
    .split(/[\s()[\]{},;]+/)
    .filter((word) => /^[A-Za-z_]{1,24}[:.]?$|^[A-Za-z.]*(Error|Exception):?$/.test(word))
    .filter((word) => !looksRandom(word))
  const signature = words.slice(0, 12).join(" ").slice(0, 120)
  // A single word could collide with a property of every object, such as `constructor`.
  return inContainer(container, words.length > 1 ? signature : `error ${signature}`.trim())
}

const inContainer = (container: string | undefined, text: string): string =>
  container === undefined ? text : `[${container}] ${text}`

/** The message of a JSON or logfmt line; otherwise the whole line. */
function messageOf(line: string): string {
  const extracted = /(?:"(?:msg|message|error)":\s*|\bmsg=)"((?:[^"\\]|\\.)*)"/.exec(line)?.[1]
  return (extracted ?? line).trim().slice(0, longest)
}
