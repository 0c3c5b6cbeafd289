/** How to build and run a project, as guessed from its files and corrected by the trial run. */
export type Found = {
  /** The file or the stack that the guess is based on. */
  readonly by: string
  /** A command, the folder of a static site, or an image that has its own command. */
  readonly start: string | { readonly static: string } | { readonly dockerfile: string }
  /** Set if neither a file nor a stack names `start`. */
  readonly isConjecture?: boolean | undefined
  readonly release?: string | undefined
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
  /** Configuration keys without which it does not start. */
  readonly variables?: readonly string[] | undefined
  /** Undefined: the default of the platform, or of the image. */
  readonly health: string | undefined
  readonly healthHost?: string | undefined
  /** Present if `start` serves no HTTP. */
  readonly worker?: Pick<ProcessType, "isSingleton"> | undefined
  /** Why a second instance must not run in its region, or on its whole server. */
  readonly singleton?: { readonly scope: "region" | "server"; readonly because: string } | undefined
  readonly data?: readonly string[] | undefined
  readonly writable?: readonly string[] | undefined
  /** Set if its normal operation counts as drift. */
  readonly drift?: "report" | undefined
  /** The file makes it believe X-Forwarded-For, so the router must remove what clients send. */
  readonly readsForwardedFor?: boolean | undefined
  /** Whether it uses a front-end framework, so that the browser check applies. */
  readonly isFrontend?: boolean | undefined
  /** Rewrites a Procfile command so that it finds the programs that the build installs. */
  readonly adapt?: ((command: string) => string) | undefined
  /** Problems that immunity.yaml cannot solve, each with a remedy. */
  readonly notes: readonly string[]
  /** Notes that a trial run settles. */
  readonly doubts?: readonly string[] | undefined
}

export type ProcessType = { readonly name: string; readonly start: string; readonly isSingleton: boolean }

export const isImage = ({ start }: Pick<Found, "start">): boolean =>
  typeof start === "object" && "dockerfile" in start
