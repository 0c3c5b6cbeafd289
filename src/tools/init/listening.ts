/** A start command with which a program listens at its instance's address. */
export type Listening = {
  readonly start: string
  /** The command without guesses, if it differs. */
  readonly declaredStart?: string | undefined
  /** Why it may not listen there, each with a remedy. */
  readonly doubts: readonly string[]
}

const port = "$PORT"
/** On a server that others reach, the instance gets its address in HOST. */
export const hostVariable = "$" + "{HOST:-127.0.0.1}"
const host = hostVariable

/** Matches a variable whose name ends in `name`, as JavaScript, Python, Go, Ruby and Rust read one. */
const variablePattern = (name: string): RegExp =>
  new RegExp(
    `(?:env\\w{0,10}|config(?:Service)?\\.get(?:<\\w+>)?)\\W{0,3}(?:(?:get|fetch|var)\\W{1,3})?((?:[A-Z][A-Z0-9]*_)*${name})\\b`,
    "gi",
  )
const destructured = (name: string) =>
  new RegExp(`\\{[^{}]*\\b(${name})\\b[^{}]*\\}\\s*=\\s*process\\.env\\b`, "g")

/** Addresses of these kinds are not the one that serves users. */
export const otherService =
  /metric|debug|admin|grpc|ssh|db|database|sql|postgres|pg|mongo|maria|typeorm|rds|redis|cache|rabbit|amqp|elastic|s3|minio|smtp|mail|ldap|tls|ssl|https|proxy|cluster|inspect|peer|raft|gossip|udp|advertise|external|public|client|front|allowed/i

/** The variables whose names end in `name`, and that may say where the application listens. */
export function variablesOf(source: string, name: string): readonly string[] {
  const found = [...source.matchAll(variablePattern(name)), ...source.matchAll(destructured(name))]
  return [
    ...new Set(found.map(([, word = ""]) => word).filter((word) => word === word.toUpperCase())),
  ].filter((word) => !otherService.test(word))
}

/** Whether the source declares a command-line option, in the form of the usual parsers. */
const takesOption = (source: string, name: string): boolean =>
  new RegExp(`--${name}\\b|\\boption\\(\\s*["'\`]${name}\\b|^\\s*["']?${name}["']?:\\s*\\{`, "m").test(source)

/**
 * Passes port and host to a program in a way that it supports. `source`: the code that decides where it
 * listens; undefined where it cannot be read.
 */
export function listening(command: string, source: string | undefined): Listening {
  // On all interfaces, clients could bypass the router.
  const start = command.replace(/(?<=\s(?:-[bH]|--(?:host|hostname|bind|binding))[= ])0\.0\.0\.0/, () => host)
  const ported = withPort(start, source)
  const hosted = withHost(ported.start, source ?? "")
  const declared = withOwnPort(start)
  return { ...hosted, declaredStart: hosted.start === declared ? undefined : declared, doubts: ported.doubts }
}

const withOwnPort = (start: string): string =>
  /\$\{?PORT\b/.test(start)
    ? start
    : start.replace(/(\s--?(?:port|p)[= ])\d{2,5}\b/, (_, option: string) => `${option}${port}`)

function withPort(start: string, source: string | undefined): Listening {
  if (/\$\{?PORT\b/.test(withOwnPort(start))) return { start: withOwnPort(start), doubts: [] }
  if (source === undefined)
    return {
      start: withOption(start, `--port ${port}`),
      doubts: [`"${start}" is not installed here; it is assumed to support --port`],
    }
  const variables = variablesOf(source, "PORT")
  if (variables.includes("PORT")) return { start, doubts: [] }
  if (takesOption(source, "port")) return { start: withOption(start, `--port ${port}`), doubts: [] }
  const [other] = variables
  if (other !== undefined) return { start: `${other}=${port} ${start}`, doubts: [] }
  const at = source.match(/\blisten\(\s*(\d{2,5})\b/)?.[1]
  return {
    start,
    doubts: [
      `the application does not appear to read PORT${at ? ` and always listens on ${at}` : ""}; change it to listen on $PORT`,
    ],
  }
}

export const runsScript = /\bnpm run (--\S+ )?[^ ]+$/

/** npm takes options before two dashes for itself. */
export const withOption = (start: string, option: string): string =>
  runsScript.test(start) ? `${start} -- ${option}` : `${start} ${option}`

/** If localhost resolves to ::1 first, a program that listens on it is unreachable at 127.0.0.1. */
function withHost(start: string, source: string): Omit<Listening, "doubts"> {
  const fixed = start.replace(/(\s--host(?:name)?[= ])localhost\b/, (_, option: string) => `${option}${host}`)
  if (fixed !== start) return { start: fixed }
  if (/\s--host(name)?[= ]/.test(start) || !/["'`]localhost["'`]/.test(source)) return { start }
  const [named] = variablesOf(source, "HOST")
  if (named !== undefined && /\blisten\([^)]*host/i.test(source))
    return { start: `${named}=${host} ${start}` }
  if (takesOption(source, "host") && / --port /.test(start)) return { start: `${start} --host ${host}` }
  return /\blisten\([^)]*["'`]localhost["'`]/.test(source)
    ? { start: `NODE_OPTIONS=--dns-result-order=ipv4first ${start}` }
    : { start }
}
