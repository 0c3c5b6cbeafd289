import type { ServiceAddress } from "../../core/model/services.ts"
import type { ExpectedTable } from "../proof.ts"
import type { OfficialImage } from "./official-image.ts"
import type { Scripts } from "./scripts.ts"

/** Everything that Immunity knows about a kind of database server, besides its row of names and versions in the core. */
export type Engine = {
  readonly title: string
  readonly port: number
  /** The schemes of its URLs, the usual one first. */
  readonly schemes: readonly [string, ...string[]]
  /** One of these must be installed, unless an image is used. */
  readonly programs: readonly [string, ...string[]]
  /** Where packages install the programs outside the PATH. */
  readonly folders?: readonly string[]
  /** The package to install. */
  readonly package: string
  /** The user and the database of the application, if they are not `serviceLogin`. */
  readonly login?: Pick<ServiceAddress, "user" | "database">
  readonly url: (address: Omit<ServiceAddress, "url">) => string
  /** How `init` recognizes it in a project. */
  readonly signs: {
    /** Its drivers, as a list of dependencies or the code of a project without one names them. */
    readonly drivers: RegExp
    /** The word for it in the names of variables and images. */
    readonly word: RegExp
    /** How the server, or a usual client of it, reports a login that it refuses. */
    readonly refusedLogin: RegExp
  }
  readonly scripts: Scripts
  readonly officialImage: OfficialImage
  /** Throws unless the file is a complete dump. */
  readonly readDump: (file: string, signal: AbortSignal, own?: OwnNames) => Promise<Dump>
  /** The command that makes a dump which loads. */
  readonly dumpCommand: string
  /** How `scripts` run in a throwaway environment: `args` give up durability for speed, and `client` runs SQL. */
  readonly withoutDurability?: { readonly args: string; readonly client: string }
} & DisposableServer

/** The administrator and the application's database of the server that loads a dump. The default is `serviceLogin`. */
export type OwnNames = Pick<ServiceAddress, "user" | "database"> & {
  /** Those of the storage that is being replaced, whose dump is the service's own too. */
  readonly former?: OwnNames | undefined
}

/** The contents of a file to import. The tables of a dump that names no database are in the application's. */
export type Dump = {
  /** A service has written it, so its databases have the names that the application knows. */
  readonly isOwn: boolean
  readonly tables: readonly ExpectedTable[]
  /** Makes the file ready for `populate`. The database `renamed` becomes the application's. */
  readonly prepare: (renamed: string | undefined) => Promise<void>
}

/**
 * The server that a throwaway environment offers to an application that has declared none. It accepts any login. Its
 * shell code runs in an empty folder, with the machine's programs or in `image`, and makes it listen only on `socket`
 * in the folder `$SOCKETS`.
 */
type DisposableServer = {
  readonly image: string
  readonly server: string
  readonly socket: string
  /** Where clients look for it if they are given no host. */
  readonly usualSockets?: readonly string[]
  /** Absent: it has neither users nor databases to create, and takes no password. */
  readonly sql?: {
    /** Runs the statements of its input, and prints only their rows. The name of a database is appended. */
    readonly client: string
    readonly systemDatabase: string
    readonly createDatabase: (name: string) => string
    readonly createUser?: (name: string) => string
  }
  /** The hexadecimal bytes with which a client asks for TLS, which the server does not offer on a Unix socket. */
  readonly tlsRequest?: string
}
