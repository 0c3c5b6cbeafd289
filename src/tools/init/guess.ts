import type { ExplorePolicy } from "../../core/model/policy.ts"
import type { ConnectionPart } from "../../preflight/throwaway/stand-ins.ts"
import type { ServiceName } from "../../services/engines.ts"

/** How to build and run a project, as guessed from its files and corrected by the trial run. */
export type Guess = {
  /** The file or the stack that the guess is based on. */
  readonly by: string
  /** The way from the file up to the folder that is built. All paths are relative to that root. */
  readonly root?: string | undefined
  /** The folder in which `start`, `release` and the process types run; absent: the root. */
  readonly folder?: string | undefined
  /** The workspace packages and the front ends that the application uses. */
  readonly packages?: readonly string[] | undefined
  /** A command, the folder of a static site, or an image that has its own command. */
  readonly start: string | { readonly static: string } | { readonly dockerfile: string }
  /** The command without the guesses that make it listen. A trial tries that first. */
  readonly declaredStart?: string | undefined
  /** Set if neither a file nor a stack names `start`. */
  readonly isConjecture?: boolean | undefined
  readonly release?: string | undefined
  /** Other migrations, to try if `release` fails. */
  readonly otherReleases?: readonly string[] | undefined
  readonly processes?: readonly ProcessType[] | undefined
  readonly env: Readonly<Record<string, string>>
  /** Variables of every command whose values are shell code, since they differ between instances. */
  readonly exports?: Readonly<Record<string, string>> | undefined
  readonly build: string | undefined
  /** Steps that the other keys depend on, so they also follow a command from `--build`. */
  readonly afterBuild?: readonly string[] | undefined
  readonly buildEnv?: Readonly<Record<string, string>> | undefined
  /** Configuration keys that the build reads. */
  readonly buildConfig?: readonly string[] | undefined
  /** Configuration keys to set, other than those of `services`. */
  readonly variables?: readonly string[] | undefined
  /** The `variables` that were added without evidence; the trial removes each that it can. */
  readonly guessedVariables?: readonly string[] | undefined
  readonly services?: readonly ServiceUse[] | undefined
  /** Why the file declares none of `services`. */
  readonly externalBecause?: string | undefined
  /** Undefined: the default of the platform, or of the image. */
  readonly health: string | undefined
  readonly healthHost?: string | undefined
  /** Present if `start` serves no HTTP. */
  readonly worker?: Pick<ProcessType, "isSingleton"> | undefined
  /** Why a second instance must not run in its region, or on its whole server. */
  readonly singleton?: { readonly scope: "region" | "server"; readonly because: string } | undefined
  readonly data?: readonly string[] | undefined
  /** Set if one of the `data` folders is known to hold a SQLite database. */
  readonly hasSqlite?: boolean | undefined
  readonly writable?: readonly string[] | undefined
  /** Set if its normal operation counts as drift. */
  readonly drift?: "report" | undefined
  /** The file makes it believe X-Forwarded-For, so the router must remove what clients send. */
  readonly readsForwardedFor?: boolean | undefined
  /** Whether it uses a front-end framework, so that the browser check applies. */
  readonly isFrontend?: boolean | undefined
  /** The stand-ins with which it can be explored. */
  readonly explore?: Pick<ExplorePolicy, "services" | "env"> | undefined
  /** Rewrites a Procfile command so that it finds the programs that the build installs. */
  readonly adapt?: ((command: string) => string) | undefined
  /** Problems that immunity.yaml cannot solve, each with a remedy. */
  readonly notes: readonly string[]
  /** Notes that a trial run settles. */
  readonly doubts?: readonly string[] | undefined
}

export type ProcessType = { readonly name: string; readonly start: string; readonly isSingleton: boolean }

/** `scheme`: that of the project's example, for a URL. */
export type ConnectionVariable = {
  readonly name: string
  readonly part: ConnectionPart
  readonly scheme?: string | undefined
  /** The application appends the name of the database to the URL. */
  readonly endsWith?: "port" | "slash" | undefined
  /** The number of a database of Redis other than 0, with which an example keeps a cache apart from a queue. */
  readonly index?: string | undefined
}

/** A server that the application needs. The file declares it if the application can use a declared one. */
export type ServiceUse = {
  readonly name: ServiceName
  readonly variables: readonly ConnectionVariable[]
  /** Names that no variable changes. */
  readonly databases?: readonly string[] | undefined
  readonly users?: readonly string[] | undefined
  /** The SQL that creates the tables, in a project without a command for that. A `*` matches several files. */
  readonly schemaFile?: string | undefined
  /** Where the address is fixed, so that all regions would share the server. */
  readonly fixedIn?: "code" | "build" | undefined
  /** Its client of PostgreSQL insists on TLS unless that is turned off. */
  readonly expectsTls?: boolean | undefined
  /** Why a declared service did not work in the trial. */
  readonly externalBecause?: string | undefined
}

export const isImage = ({ start }: Pick<Guess, "start">): boolean =>
  typeof start === "object" && "dockerfile" in start

export const isStatic = ({ start }: Pick<Guess, "start">): boolean =>
  typeof start === "object" && "static" in start

/** A start command that fails, for a file that the user must complete. */
export const missingStart = "echo 'Set start in immunity.yaml' >&2; exit 1"

/** All variables that the user or a declared service must set. */
export const variablesToSet = ({ services = [], variables = [] }: Guess): readonly string[] =>
  union(
    services.flatMap((service) => service.variables.map(({ name }) => name)),
    variables,
  )

export const union = (...lists: readonly (readonly string[] | undefined)[]): readonly string[] => [
  ...new Set(lists.flatMap((list) => list ?? [])),
]
