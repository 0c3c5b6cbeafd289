import type { Listen, Plan } from "./plan.ts"
import { hostVariable as host } from "./shell-text.ts"

/** Matches a variable whose name ends in `name`, as JavaScript, Python, Go, Ruby and Rust read one. */
const variablePattern = (name: string): RegExp =>
  new RegExp(
    `(?:env\\w{0,10}|config(?:Service)?\\.get(?:<\\w+>)?)\\W{0,3}(?:(?:get|fetch|var)\\W{1,3})?((?:[A-Z][A-Z0-9]*_)*${name})\\b`,
    "gi",
  )
const destructured = (name: string) =>
  new RegExp(`\\{[^{}]*\\b(${name})\\b[^{}]*\\}\\s*=\\s*process\\.env\\b`, "g")

/** Addresses of these kinds are not the one that serves users. */
const otherService =
  /metric|debug|admin|grpc|ssh|db|database|sql|postgres|pg|mongo|maria|typeorm|rds|redis|cache|rabbit|amqp|elastic|s3|minio|smtp|mail|ldap|tls|ssl|https|proxy|cluster|inspect|peer|raft|gossip|udp|advertise|external|public|client|front|allowed/i

/** The variables whose names end in `name`, and that may say where the application listens. */
function variablesOf(source: string, name: string): readonly string[] {
  const found = [...source.matchAll(variablePattern(name)), ...source.matchAll(destructured(name))]
  return [
    ...new Set(found.map(([, word = ""]) => word).filter((word) => word === word.toUpperCase())),
  ].filter((word) => !otherService.test(word))
}

/** Whether the source declares a command-line option, in the form of the usual parsers. */
const takesOption = (source: string, name: string): boolean =>
  new RegExp(`--${name}\\b|\\boption\\(\\s*["'\`]${name}\\b|^\\s*["']?${name}["']?:\\s*\\{`, "m").test(source)

/** Passes the port in a way that a program supports. `command`: the text that runs; `source`: its code. */
export function listening(command: string, source: string): Pick<Plan, "listen" | "doubts"> {
  const listen = portOf(command, source)
  if (listen) return { listen: withHost(listen, source), doubts: [] }
  const at = source.match(/\blisten\(\s*(\d{2,5})\b/)?.[1]
  const doubt = `the application does not appear to read PORT${at ? ` and always listens on ${at}` : ""}; change it to listen on $PORT`
  return { listen: undefined, doubts: [doubt] }
}

export const passesPort = (command: string): boolean => /\$\{?PORT\b/.test(command)

function portOf(command: string, source: string): Listen | undefined {
  if (passesPort(command)) return {}
  // Of two options with one name, the later one counts.
  const option = /\s(--?(?:port|p))[= ]\d{2,5}\b/.exec(command)?.[1]
  if (option !== undefined) return { options: [`${option} $PORT`] }
  const variables = variablesOf(source, "PORT")
  if (variables.includes("PORT") || /\b(next start|gunicorn)\b/.test(command)) return {}
  if (takesOption(source, "port")) return { options: ["--port $PORT"] }
  return variables[0] === undefined ? undefined : { variables: { [variables[0]]: "$PORT" } }
}

/** If localhost resolves to ::1 first, a program that listens on it is unreachable at 127.0.0.1. */
const preferIpv4 = { NODE_OPTIONS: "--dns-result-order=ipv4first" } as const

function withHost(listen: Listen, source: string): Listen | undefined {
  const [named] = /["'`]localhost["'`]/.test(source) ? variablesOf(source, "HOST") : []
  const variables = {
    ...listen.variables,
    ...(named !== undefined && /\blisten\([^)]*host/i.test(source)
      ? { [named]: host }
      : /\blisten\([^)]*["'`]localhost["'`]/.test(source) && preferIpv4),
  }
  if (Object.keys(variables).length > 0) return { ...listen, variables }
  return listen.options && listen
}
