/** A start command with which a program listens at its instance's address. */
export type Listening = {
  readonly start: string
  readonly env: Readonly<Record<string, string>>
  /** Why it may not listen there, each with a remedy. */
  readonly doubts: readonly string[]
}

const port = "$PORT"
/** On a server that others reach, the instance gets its address in HOST. */
export const hostVariable = "$" + "{HOST:-127.0.0.1}"
const host = hostVariable

/** Matches a variable whose name ends in `name`, as JavaScript, Python, Go, Ruby and Rust read one. */
export const variablePattern = (name: string): RegExp =>
  new RegExp(
    `(?:env(?:iron)?|getenv|LookupEnv)\\W{0,3}(?:(?:get|fetch|var)\\W{1,3})?((?:[A-Z][A-Z0-9]*_)*${name})\\b`,
    "gi",
  )
const destructured = (name: string) =>
  new RegExp(`\\{[^{}]*\\b(${name})\\b[^{}]*\\}\\s*=\\s*process\\.env\\b`, "g")

export function variablesOf(source: string, name: string): readonly string[] {
  const found = [...source.matchAll(variablePattern(name)), ...source.matchAll(destructured(name))]
  return [...new Set(found.map(([, word = ""]) => word).filter((word) => word === word.toUpperCase()))]
}

/** Whether the source declares a command-line option, in the form of the usual parsers. */
const takesOption = (source: string, name: string): boolean =>
  new RegExp(`--${name}\\b|\\boption\\(\\s*["'\`]${name}\\b|^\\s*["']?${name}["']?:\\s*\\{`, "m").test(source)

/**
 * Passes port and host to a program in a way that it supports. `source`: the code that decides where it
 * listens; undefined where it cannot be read.
 */
export function listening(start: string, source: string | undefined): Listening {
  const ported = withPort(start, source)
  const hosted = withHost(ported.start, source ?? "")
  return { ...hosted, doubts: ported.doubts }
}

function withPort(start: string, source: string | undefined): Omit<Listening, "env"> {
  if (/\$\{?PORT\b/.test(start)) return { start, doubts: [] }
  const fixed = start.replace(/(\s--?(?:port|p)[= ])\d{2,5}\b/, (_, option: string) => `${option}${port}`)
  if (fixed !== start) return { start: fixed, doubts: [] }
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

/** npm takes options before two dashes for itself. */
export const withOption = (start: string, option: string): string =>
  /\bnpm run [^ ]+$/.test(start) ? `${start} -- ${option}` : `${start} ${option}`

/** If localhost resolves to ::1 first, a program that listens on it is unreachable at 127.0.0.1. */
function withHost(start: string, source: string): Omit<Listening, "doubts"> {
  const fixed = start.replace(/(\s--host(?:name)?[= ])localhost\b/, (_, option: string) => `${option}${host}`)
  if (fixed !== start) return { start: fixed, env: {} }
  if (/\s--host(name)?[= ]/.test(start) || !/["'`]localhost["'`]/.test(source)) return { start, env: {} }
  const [named] = variablesOf(source, "HOST")
  if (named === "HOST") return { start, env: { HOST: "127.0.0.1" } }
  if (named !== undefined) return { start: `${named}=${host} ${start}`, env: {} }
  if (takesOption(source, "host") && / --port /.test(start))
    return { start: `${start} --host ${host}`, env: {} }
  return /\blisten\([^)]*["'`]localhost["'`]/.test(source)
    ? { start, env: { NODE_OPTIONS: "--dns-result-order=ipv4first" } }
    : { start, env: {} }
}

const healthRoute =
  /["'`\s](\/(?:[\w-]+\/)*(?:healthz?|health[-_]?check|livez|readyz|alive|heartbeat|ping))\/?["'`]/g
const readRoute = /(?:\.get|\.route|HandleFunc|\.Handle|\.GET)\(\s*["'`](?:GET )?(\/[^"'`:*<{]*)["'`]/g

export const isHealthRoute = (path: string): boolean =>
  /health|ready|live|heartbeat|ping|^\/up\/?$/.test(path)

export const routesOf = (source: string): readonly string[] =>
  [...source.matchAll(readRoute)].map(([, path = ""]) => path)

/** The path for health checks: the program's own health route, else its first public one. */
export function healthPath(source: string): string {
  const own = [...source.matchAll(healthRoute)].map(([, path = ""]) => path)
  if (/\bget "up" => "rails\/health#show"/.test(source)) return "/up"
  if (own.includes("/healthz")) return "/healthz"
  if (own[0] !== undefined) return own[0]
  const routes = routesOf(source)
  return routes.includes("/") ? "/" : (routes[0] ?? "/")
}
