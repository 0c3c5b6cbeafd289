import type { Scripts } from "./scripts.ts"

type Variables = Readonly<Record<string, string>>

/** The administrator of a server. `database` is the application's, or empty if the variables do not name one. */
export type Login = {
  readonly user: string
  readonly password: string
  readonly database: string
  /** A further account that the image has created for the application. */
  readonly account?: { readonly user: string; readonly password: string } | undefined
  /** Only while the password is being changed, when either one may be in effect. */
  readonly formerPassword?: string | undefined
}

/** How a container starts. `env` includes the image's, and has the content of NAME_FILE as NAME. */
export type Start = {
  readonly env: Variables
  readonly words: readonly string[]
  /** The content of a mounted file. */
  readonly fileAt: (path: string) => string | undefined
}

/**
 * Shell code that runs inside a container whose entrypoint has started the server, with the variables of
 * `loginVariables`. `populate` and `examine` run only in a container that no client can reach.
 */
export type ImageScripts = Omit<Scripts, "initialize" | "serve" | "stopSignal"> & {
  /** Fails unless the login can dump everything. Its last line is the folder in which the server keeps its data. */
  readonly locate: string
}

/** The conventions of an engine's official image, and of the images that are derived from it. */
export type OfficialImage = {
  /** The names of the variables that the image reads. */
  readonly variables: RegExp
  readonly dataFolder: (env: Variables) => string
  /** Throws if the variables do not reveal the login. */
  readonly loginOf: (start: Start) => Login
  /** Replaces a request for a random password, which the image would only print, with `password`. */
  readonly withKnownPassword?: (env: Variables, password: string) => Variables
  /** With these, the image starts without a password. */
  readonly withoutPassword?: Variables
  /** `code` gives the accounts their passwords by running `$STATEMENTS`. Absent: the server reads them at each start. */
  readonly passwordChange?: { readonly statements: (login: Login) => string; readonly code: string }
  /** Runs the SQL of its input in the application's database, and prints the rows. */
  readonly query?: string
  readonly scripts: ImageScripts
}

/** The temporary server of an entrypoint listens on a socket, or on 127.0.0.1 alone. */
export const realServerHost = "127.0.0.2"

/** `service`: its host name. */
export const loginVariables = (login: Login, port: number, service: string): Variables => ({
  LOGIN: login.user,
  PASSWORD: login.password,
  FORMER_PASSWORD: login.formerPassword ?? login.password,
  DATABASE: login.database,
  PORT: String(port),
  SERVICE: service,
})
