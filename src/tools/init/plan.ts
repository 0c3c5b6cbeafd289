import type { ExplorePolicy } from "../../core/model/policy.ts"
import type { EngineName } from "../../data/engines/index.ts"
import type { ConnectionPart } from "../../preflight/throwaway/stand-ins.ts"

type Variables = Readonly<Record<string, string>>

/** How to build and run a project. Commands are kept as they were written; only `shell-text.ts` combines them. */
export type Plan = {
  /** The file or the stack that the plan is based on, and the source of every value that `sources` lacks. */
  readonly by: string
  /** The sources of other values, by keys such as `health` and `env.NODE_ENV`. See `sources.ts`. */
  readonly sources?: Variables | undefined
  /** The way from the file up to the folder that is built. All paths are relative to that root. */
  readonly root?: string | undefined
  /** The folder in which `start`, `release` and the process types run; absent: the root. */
  readonly folder?: string | undefined
  /** The workspace packages and the front ends that the application uses. */
  readonly packages?: readonly string[] | undefined
  /** A command, the folder of a static site, or an image. */
  readonly start: string | { readonly static: string } | Image
  /** What `start` is given, so that it listens at its address. */
  readonly listen?: Listen | undefined
  /** Set if neither a file nor a stack names `start`. */
  readonly isConjecture?: boolean | undefined
  readonly release?: string | undefined
  /** Other migrations, to try if `release` fails. */
  readonly otherReleases?: readonly string[] | undefined
  readonly processes?: readonly ProcessType[] | undefined
  readonly env: Variables
  /** Variables of every command whose values are shell code, since they differ between instances. */
  readonly exports?: Variables | undefined
  /** Folders of the release with programs that the commands call. */
  readonly programs?: readonly string[] | undefined
  readonly build?: readonly Step[] | undefined
  /** Steps that the other keys depend on, so they also follow a command from `--build`. */
  readonly afterBuild?: readonly Step[] | undefined
  readonly buildEnv?: Variables | undefined
  /** The build loads the application's settings, so it needs the same variables. */
  readonly buildLoadsSettings?: boolean | undefined
  /** Configuration keys that the build reads. */
  readonly buildConfig?: readonly string[] | undefined
  /** Configuration keys to set, other than those of `services`. */
  readonly variables?: readonly string[] | undefined
  /** The `variables` that were added without evidence; the trial removes each that it can. */
  readonly guessedVariables?: readonly string[] | undefined
  /** The variables that the image sets, so that no stand-in replaces them. */
  readonly preset?: readonly string[] | undefined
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
  /** Files among an image's code that must outlive it. */
  readonly dataFiles?: readonly string[] | undefined
  /** Set if one of the `data` folders is known to hold a SQLite database. */
  readonly hasSqlite?: boolean | undefined
  readonly writable?: readonly string[] | undefined
  /** Set if its normal operation counts as drift. */
  readonly drift?: "report" | undefined
  /** The file makes it believe X-Forwarded-For, so the router must remove what clients send. */
  readonly readsForwardedFor?: boolean | undefined
  /** Whether it uses a front-end framework, so that the browser check applies. */
  readonly isFrontend?: boolean | undefined
  readonly paths?: readonly ForwardedPath[] | undefined
  /** The stand-ins with which it can be explored. */
  readonly explore?: Pick<ExplorePolicy, "services" | "env" | "account" | "seed"> | undefined
  /** The folders of the repository's applications that it does not include. */
  readonly otherApplications?: readonly string[] | undefined
  /** The parts of the product that it does not run, each as a clause. */
  readonly leftOut?: readonly string[] | undefined
  /** Problems that immunity.yaml cannot solve, each with a remedy. */
  readonly notes: readonly string[]
  /** Notes that a trial run settles. */
  readonly doubts?: readonly string[] | undefined
}

/** `dockerfile` is relative to `context`. Without `command`, the image runs its own. */
export type Image = {
  readonly dockerfile: string
  readonly context: string
  readonly target?: string | undefined
  readonly command?: string | undefined
}

/** A path that `file` forwards to the project's API. */
export type ForwardedPath = {
  readonly prefix: string
  readonly strip: boolean
  readonly file: string
}

/** The values of `variables` are shell code. */
export type Listen = { readonly options?: readonly string[]; readonly variables?: Variables }

/** A step of the build, which runs in `folder` or else in the root. */
export type Step = { readonly folder?: string | undefined } & (
  | { readonly run: string }
  | { readonly install: Install }
  /** Replaces `file` with a link to `target`, to which it is first moved if it `exists`. */
  | { readonly link: { readonly file: string; readonly target: string; readonly exists: boolean } }
)

/** Installs the packages of a package.json. */
export type Install = {
  readonly manager: string
  readonly isLocked: boolean
  readonly isModernYarn: boolean
  readonly omitsDev?: boolean
  readonly skipsPrepare?: boolean
  /** The packages of the previous build may be reused. */
  readonly isCached?: boolean
}

export type ProcessType = {
  readonly name: string
  readonly start: string
  readonly isSingleton: boolean
}

/** `scheme`: that of the project's example, for a URL. */
export type ConnectionVariable = {
  readonly name: string
  readonly part: ConnectionPart
  readonly scheme?: string | undefined
  /** The application appends the name of the database to the URL. */
  readonly endsWith?: "port" | "slash" | undefined
  /** The number of a database of Redis other than 0, with which an example keeps a cache apart from a queue. */
  readonly index?: string | undefined
  /** The value as immunity.yaml declares it, with placeholders. */
  readonly template?: string | undefined
}

/** A server that the application needs. The file declares it if the application can use a declared one. */
export type ServiceUse = {
  readonly name: EngineName
  readonly variables: readonly ConnectionVariable[]
  /** The name under which an existing immunity.yaml declares it. */
  readonly declaredAs?: string | undefined
  /** Names that no variable changes. */
  readonly databases?: readonly string[] | undefined
  readonly users?: readonly string[] | undefined
  /** The code fixes the address, so all regions would share the server. */
  readonly isFixed?: boolean | undefined
  /** Its client of PostgreSQL insists on TLS unless that is turned off. */
  readonly expectsTls?: boolean | undefined
  /** Why a declared service did not work in the trial. */
  readonly externalBecause?: string | undefined
}

export const imageOf = ({ start }: Pick<Plan, "start">): Image | undefined =>
  typeof start === "object" && "dockerfile" in start ? start : undefined

export const isImage = (plan: Pick<Plan, "start">): boolean => imageOf(plan) !== undefined

export const isStatic = ({ start }: Pick<Plan, "start">): boolean =>
  typeof start === "object" && "static" in start

export const inSubfolder = (folder: string | undefined, steps: readonly Step[] = []): readonly Step[] =>
  steps.map((step) => ({ ...step, folder }))

/** Applies a change to the steps that install packages. */
export const withInstall = (plan: Plan, change: Partial<Install>): Plan => ({
  ...plan,
  build: plan.build?.map((step) =>
    "install" in step ? { ...step, install: { ...step.install, ...change } } : step,
  ),
})

export const installsOf = ({ build = [] }: Plan): readonly Install[] =>
  build.flatMap((step) => ("install" in step ? step.install : []))

/** A start command that fails, for a file that the user must complete. */
export const missingStart = "echo 'Set start in immunity.yaml' >&2; exit 1"

/** All variables that the user or a declared service must set. */
export const variablesToSet = ({ services = [], variables = [] }: Plan): readonly string[] =>
  union(
    services.flatMap((service) => service.variables.map(({ name }) => name)),
    variables,
  )

export const union = (...lists: readonly (readonly string[] | undefined)[]): readonly string[] => [
  ...new Set(lists.flatMap((list) => list ?? [])),
]
