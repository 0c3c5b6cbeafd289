import type { RunPolicy } from "../../core/model/policy.ts"
import { unreachable } from "../../core/model/unreachable.ts"
import { databaseFile } from "../../lib/path-names.ts"
import type { InstanceSockets } from "../../ports/compute.ts"
import type { Cause, Diagnosis } from "./diagnose.ts"
import { folderByName } from "./folder-kinds.ts"

/** The application that a remedy is for. */
export type Subject = {
  readonly app: string
  /** It is built from its own Dockerfile. */
  readonly isImage?: boolean | undefined
  /** It runs from Compose files. */
  readonly isGroup?: boolean | undefined
  readonly hasPrivateLayer?: boolean | undefined
  /** The log is that of its build. */
  readonly isBuild?: boolean | undefined
}

export const subjectOf = (app: string, run: RunPolicy | undefined): Subject => ({
  app,
  isImage: run?.fromDockerfile,
  ...(run?.compose && { isGroup: true }),
  hasPrivateLayer: run?.privateLayer,
})

/** A log line and, if its cause is known, the change to make. */
export const explanationOf = ({ line, cause }: Diagnosis, subject: Subject): string =>
  cause && hasRemedy(cause, subject) ? `${line.replace(/\.$/, "")}. ${remedyFor(cause, subject)}` : line

/** The keys that the remedies name have no effect on the steps of a Dockerfile, and a build is not read-only. */
const hasRemedy = ({ kind }: Cause, { isBuild, isImage }: Subject): boolean =>
  !isBuild || (!isImage && kind !== "read-only")

export function remedyFor(cause: Cause, subject: Subject): string {
  const { app, isImage, isGroup, hasPrivateLayer } = subject
  const ofGroup = isGroup ? groupRemedy(cause, app) : undefined
  if (ofGroup) return ofGroup
  switch (cause.kind) {
    case "read-only":
      return isImage ? imageWriteRemedy(cause, hasPrivateLayer) : readOnlyRemedy(cause)
    case "missing-variable":
      return `${cause.name} is not set. Set it with: ${setVariableCommand(app, cause.name)} (run.config: env passes it as a variable; a build also needs it in build.config)`
    case "missing-program":
      if (isImage) return `Add ${cause.name} to the image, or correct the command`
      return cause.name.includes("/") && !cause.name.startsWith("/")
        ? `Commit ${cause.name} as an executable file, or create it in build.command`
        : `Install ${cause.name} on the server where all users can run it, such as /usr/local/bin, or correct the command`
    case "missing-package":
      return `Add the package that provides ${cause.name} to the project's dependencies, and install them in ${isImage ? "the Dockerfile" : "build.command"}`
    case "rejected-host":
      return cause.host === undefined || isAddress(cause.host)
        ? "The application rejects the host name of the health check; set run.health.host to a name that it allows"
        : `If ${cause.host} is one of your host names, add it to those that the application allows`
    case "unknown-option":
      return `Remove the option ${cause.option} from the command in immunity.yaml`
    case "port-unavailable":
      return "Each instance has its own port; make the application listen on $PORT and on no fixed port"
    case "database-unreachable":
      return `The application cannot reach its database. Check that it is running, and set its address, for example with: ${setVariableCommand(app, "DATABASE_URL")}`
    case "missing-database":
      return `Create the database ${cause.name}, or configure the name of an existing one`
    case "missing-user":
      return `Create the database user ${cause.name}, or configure the name of an existing one`
    case "missing-table":
      return "Set release in immunity.yaml to the command that creates the tables, such as the project's migrations"
    case "missing-file":
      return `The release lacks ${cause.path}; commit it, create it in build.command, or correct the command`
    case "connections-exhausted":
      return "Two releases run during a rollout; allow more connections in the database, or make each instance open fewer"
    case "out-of-memory":
      return "Raise run.memory and the runtime's own heap limit, or reduce the application's memory use"
    default:
      return unreachable(cause)
  }
}

/** For the causes whose usual remedy names a key that the Compose file replaces. */
function groupRemedy(cause: Cause, app: string): string | undefined {
  if (cause.kind === "missing-variable")
    return `${cause.name} is not set. Pass it in the Compose file's environment or env_file, and set it with: ${setVariableCommand(app, cause.name)}`
  const remedies: Partial<Record<Cause["kind"], string>> = {
    "read-only":
      "Remove :ro or read_only from the Compose file, or give the folder to the image's user in the Dockerfile",
    "unknown-option": "Correct the command in the Compose file",
    "port-unavailable": "Two programs in one container use the same port; correct its command",
    "missing-file": "Commit the file, or add it to the image",
    "out-of-memory":
      "Raise mem_limit in the Compose file and the runtime's own heap limit, or reduce the application's memory use",
  }
  return remedies[cause.kind]
}

const setVariableCommand = (app: string, name: string): string =>
  `immunity config set ${app} --secret ${name} --reason WHY`

export const isAddress = (host: string): boolean => /^([\d.]+|\[.*\]|localhost)$/.test(host)

type ReadOnly = Extract<Cause, { kind: "read-only" }>

/** As data, such a path would hide the code of every later release. Caches and uploads inside it are not meant. */
const buildOutput =
  /^(?!.*(cache|upload))(.*\/)?(node_modules(\/|$)|(dist|build)(\/|$)|package-lock\.json$|[^/]+\.([cm]?[jt]sx?|mjs|tsbuildinfo)$)/i

function imageWriteRemedy({ path, isFolder }: ReadOnly, hasPrivateLayer: boolean | undefined): string {
  const folders = path?.split("/").slice(0, isFolder ? undefined : -1) ?? []
  // The name of /var says nothing about the folders in it.
  const start = path?.startsWith("/var/") ? "/var/" : ""
  const named = path?.startsWith("../") ? undefined : folderByName(folders.slice(start ? 2 : 0))
  const isCode = !isFolder && /node_modules\/|\.([cm]?[jt]sx?|py|rb)$/.test(path ?? "")
  const key =
    named && (named.kind === "writable" || !isCode)
      ? `${named.kind}: [${start}${named.folder}]`
      : databaseFile.test(path ?? "") && `data: [{ file: ${path} }]`
  const problem = hasPrivateLayer ? "The image's user may not write there" : "A release is read-only"
  if (key) return `${problem}; add to immunity.yaml: run: { ${key} }`
  const kept =
    "If it writes users' files or a database, list their folder or { file: PATH } in run.data instead"
  return hasPrivateLayer
    ? `${problem}; create the folder in the Dockerfile and give it to that user with chown. ${kept}`
    : `${problem}; to let each instance change its own copy of the image, add to immunity.yaml: run: { writable: / }. ${kept}`
}

function readOnlyRemedy(cause: ReadOnly): string {
  if (buildOutput.test(cause.path ?? ""))
    return `A release is read-only, and ${cause.path} is a package or build output; move the step that writes it to build.command`
  const found = folderToAdd(cause)
  if (found) return `A release is read-only; add to immunity.yaml: run: { ${found.kind}: [${found.folder}] }`
  return cause.path === undefined
    ? "A release is read-only; add the folder that it writes to run.data (kept) or run.writable (discarded) in immunity.yaml"
    : `A release is read-only; make the application write ${cause.path} into a folder of its own, such as data, and add to immunity.yaml: run: { data: [data] }`
}

/** The folder that makes a path writable; undefined if that would be the whole application, or outside of it. */
function folderToAdd({ path = "", isFolder }: ReadOnly): ReturnType<typeof folderByName> {
  const folders = path.split("/").slice(0, isFolder ? undefined : -1)
  const folder = folders.join("/")
  if (/^(\.\.)?\//.test(path) || folder === "" || buildOutput.test(path)) return undefined
  return folderByName(folders) ?? { folder, kind: "data" }
}

/** Why connections to an instance fail although it listens. */
export function listeningProblem(
  { listeners, port, host }: InstanceSockets,
  isImage = false,
): string | undefined {
  const own = listeners.filter((listener) => listener.port === port)
  if (own.length > 0)
    return own.every((listener) => listener.isLoopback && listener.host !== host)
      ? `it listens only on ${own.map((listener) => listener.host).join(" and ")}, where the router cannot reach it. Make it listen on ${host}`
      : undefined
  const ports = [...new Set(listeners.map((listener) => listener.port))]
  return ports.length === 0
    ? undefined
    : `it listens on port ${ports.join(" and ")} instead of $PORT (${port}). ${isImage ? `Add EXPOSE ${ports[0]} to the Dockerfile, or set run.env.PORT` : "Make it read PORT, or pass the port in start, such as --port $PORT"}`
}
