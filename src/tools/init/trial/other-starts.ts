import type { InstanceSockets } from "../../../ports/compute.ts"
import { hostVariable as host, otherService, variablesOf, withOption } from "../listening.ts"

const maxPerKind = 3

export type StartFailure = {
  readonly start: string
  /** The output of the command with `--help`. */
  readonly help: string
  readonly source: string
  /** Undefined if it exited. */
  readonly sockets: InstanceSockets | undefined
}

/** Commands that may make a program listen where it must, the most likely first. */
export function otherStarts({ start, help, source, sockets }: StartFailure): readonly string[] {
  if (sockets?.listeners.some(({ port }) => port === sockets.port)) return withHost(start, help)
  if (/\$\{?PORT\b/.test(start)) return []
  const subcommands = subcommandsIn(help)
    .filter((name) => !start.split(" ").includes(name))
    .map((name) => `${start} ${name}`)
  const ports = sockets?.listeners.map(({ port }) => port) ?? []
  const fromHelp = portOptionsIn(help).map((option) => withOption(start, option))
  if (ports.length === 0) return [...subcommands, ...fromHelp]
  const variables = [...variablesOf(source, "PORT"), ...(help.match(/\b[A-Z][A-Z\d_]*_PORT\b/g) ?? [])]
    .filter((name) => name !== "PORT" && !otherService.test(name))
    .slice(0, maxPerKind)
  return [
    ...ports.map((port) => start.replace(new RegExp(`(?<=[\\s=:])${port}\\b`), () => "$PORT")),
    ...fromHelp,
    ...subcommands,
    ...variables.map((name) => `${name}=$PORT ${start}`),
    withOption(start, "--port $PORT"),
    withOption(start, "port=$PORT"),
    `SERVER_PORT=$PORT HTTP_PORT=$PORT ${start}`,
  ]
}

const withHost = (start: string, help: string): readonly string[] => [
  ...optionsIn(help)
    .filter(({ name }) => /^--?(host(name)?|bind|address|ip)$/.test(name))
    .map(({ name }) => withOption(start, `${name} ${host}`)),
  `HOST=${host} ${start}`,
  `NODE_OPTIONS=--dns-result-order=ipv4first ${start}`,
]

/** Each line that describes an option, with the option's longest name. */
const optionsIn = (help: string): readonly { readonly name: string; readonly line: string }[] =>
  help.split("\n").flatMap((line) => {
    const names =
      /^\s*((?:--?[a-zA-Z][\w.-]*(?:[ =]\S{1,30})?[,|]? {0,2}){1,3})/.exec(line.slice(0, 300))?.[1] ?? ""
    const [name] = (names.match(/(?<![\w-])--?[a-zA-Z][\w.-]*/g) ?? []).sort((a, b) => b.length - a.length)
    return name === undefined || otherService.test(name) ? [] : [{ name, line }]
  })

function portOptionsIn(help: string): readonly string[] {
  const options = optionsIn(help).toSorted((a, b) => a.name.length - b.name.length)
  const ports = options.filter(
    ({ name, line }) => /[-._]port$|Port$/.test(name) || (name.length === 2 && /\bport\b/i.test(line)),
  )
  const takesUrl = /\s-[\w.-]+[ =]\W?http:\/\/(\*|0\.0\.0\.0|127\.0\.0\.1|localhost):\d/.test(help)
  const addresses = options.filter(({ name }) => /[-._](listen|addr|address|bind|http)$|Addr$/.test(name))
  return [
    ...ports.map(({ name }) => `${name} $PORT`),
    ...addresses.flatMap(({ name }) => [
      `${name} ${host}:$PORT`,
      ...(takesUrl ? [`${name} http://${host}:$PORT`] : []),
    ]),
  ].slice(0, maxPerKind)
}

const subcommandsIn = (help: string): readonly string[] =>
  ["serve", "server", "web", "start", "daemon", "run"]
    .filter((name) => new RegExp(`^\\s+(\\S+ )?${name}[,:]?(\\s|$)`, "m").test(help))
    .slice(0, 2)
