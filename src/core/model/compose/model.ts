// The containers of a commit's Compose files. Paths of the commit are relative to the build's root.
import type { Duration } from "../time.ts"

/** Text in Compose's syntax. Its variables are replaced when a container starts, and `$$` is a dollar sign. */
export type Template = string

/** A single template is split into words after its variables have been replaced. */
export type Words = Template | readonly Template[]

/** Without a template, the variable has its value from the configuration, or is not set. */
export type Assignment = { readonly name: string; readonly value?: Template | undefined }

export type ComposeMount = { readonly target: string; readonly isReadOnly?: true | undefined } & (
  | {
      /** The region's data. `folder` is an entry of `run.data`. */
      readonly kind: "data"
      readonly folder: string
      /** A folder inside it. */
      readonly subpath?: string | undefined
      /** The path of the commit that fills it once. Absent: a volume is filled from the image. */
      readonly seed?: string | undefined
      /** `target` is a file, which becomes a link into the folder. */
      readonly isFile?: true | undefined
    }
  /** A volume that the containers of one group share. It is filled from the image, and removed with the group. */
  | { readonly kind: "group"; readonly name: string }
  /** A committed file or folder, of which each group has a copy. */
  | { readonly kind: "commit"; readonly path: string }
  /** A file with the value of a configuration key. `source` is what the Compose file calls it. */
  | { readonly kind: "value"; readonly key: string; readonly source: string }
  | { readonly kind: "text"; readonly text: Template }
  /** An uncommitted `.env` file, or an `env_file` in mounted code. It lists the configuration. */
  | { readonly kind: "variables" }
  /** A private certificate for `names`: one of its two files, or the folder in which certbot or Caddy keeps them. */
  | {
      readonly kind: "certificate"
      readonly form: "certificate" | "key" | "certbot" | "caddy"
      readonly names: readonly Template[]
    }
  | { readonly kind: "tmpfs"; readonly options?: string | undefined }
)

export type ComposeBuild = {
  readonly context: string
  /** Relative to the build's root, like the context. */
  readonly dockerfile: string
  /** The text of `dockerfile_inline`, which replaces that file. */
  readonly inline?: string | undefined
  readonly target?: string | undefined
  readonly args: readonly Assignment[]
  /** Each is a committed file or the value of a configuration key. */
  readonly secrets?: readonly ({ readonly id: string } & (
    | { readonly path: string }
    | { readonly key: string }
  ))[]
  /** Uncommitted files that the configuration adds to the context. */
  readonly files?: readonly { readonly path: string; readonly key: string }[] | undefined
  readonly network?: "none" | undefined
}

export type DependencyCondition = "started" | "healthy" | "completed"

/** An absent field has the image's value, or Docker's default. */
export type ComposeHealth = {
  /** A single template runs in a shell. An empty list turns the image's check off. */
  readonly test?: Words | undefined
  readonly every?: Duration | undefined
  readonly timeout?: Duration | undefined
  readonly retries?: number | undefined
}

/** The keys that reach the engine without a decision of ours. */
export type ContainerOptions = {
  /** In bytes. */
  readonly memory?: number | undefined
  readonly cpus?: number | undefined
  readonly pidsLimit?: number | undefined
  /** In bytes. */
  readonly shmSize?: number | undefined
  readonly init?: boolean | undefined
  readonly readOnly?: boolean | undefined
  readonly tty?: boolean | undefined
  readonly stdinOpen?: boolean | undefined
  readonly noNewPrivileges?: boolean | undefined
  readonly stopSignal?: string | undefined
  readonly stopGrace?: Duration | undefined
  readonly capAdd?: readonly string[] | undefined
  readonly capDrop?: readonly string[] | undefined
  readonly groupAdd?: readonly string[] | undefined
  readonly dns?: readonly string[] | undefined
  readonly dnsSearch?: readonly string[] | undefined
  /** Each as `NAME:ADDRESS`. */
  readonly extraHosts?: readonly string[] | undefined
  readonly sysctls?: Readonly<Record<string, string>> | undefined
  readonly ulimits?:
    | readonly { readonly name: string; readonly soft: number; readonly hard: number }[]
    | undefined
}

/** Docker's default capabilities, and those that affect only the container's own processes. */
export const grantableCapabilities: readonly string[] = [
  ...["AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD", "NET_BIND_SERVICE"],
  ...["NET_RAW", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT", "IPC_LOCK", "SYS_NICE"],
]

/** A service of the Compose files. It has an image, a build, or both; the build then decides. */
export type ComposeContainer = {
  readonly name: string
  /** A `task` runs only one-off commands, such as the release command. */
  readonly role: "instance" | "worker" | "service" | "task"
  readonly image?: string | undefined
  readonly build?: ComposeBuild | undefined
  readonly entrypoint?: Words | undefined
  readonly command?: Words | undefined
  readonly user?: Template | undefined
  readonly workingFolder?: Template | undefined
  readonly hostname?: Template | undefined
  /** The committed `.env` file, in its order. The configuration takes precedence. */
  readonly defaults: readonly Assignment[]
  /** In their order. One that is not committed has no entries, and stands for the region's configuration. */
  readonly envFiles: readonly {
    readonly path: string
    readonly entries?: readonly Assignment[] | undefined
  }[]
  readonly environment: readonly Assignment[]
  readonly mounts: readonly ComposeMount[]
  /** Its further names in the network. */
  readonly aliases: readonly string[]
  /** Only containers of the same group. */
  readonly dependsOn: readonly { readonly name: string; readonly condition: DependencyCondition }[]
  readonly health?: ComposeHealth | undefined
  /** The engine would start it again after a failure. */
  readonly restarts?: true | undefined
  /** It runs to completion while its group starts. */
  readonly runsOnce?: true | undefined
  /** A command that runs in each group, in a container like this one, before this one starts. */
  readonly prepare?: string | undefined
  readonly options: ContainerOptions
}

/** Leads requests to a container of the group. The first route that matches wins, and the last one matches all. */
export type ComposeRoute = {
  readonly service: string
  readonly port: number
  /** Absent: any host. A star stands for any text. */
  readonly hosts?: readonly Template[] | undefined
  readonly prefix?: Template | undefined
  readonly strip?: true | undefined
  /** The container speaks TLS at this port. */
  readonly tls?: true | undefined
  /** The hosts for which it has a site. A request for any other is sent for the first one. */
  readonly serverNames?: readonly Template[] | undefined
}

/** The part of `RunPolicy` that makes an instance a group of containers. */
export type ComposeRun = {
  /** Without the region's services, which are in `run.services`. */
  readonly containers: readonly ComposeContainer[]
  /** Empty for an application without HTTP. */
  readonly routes: readonly ComposeRoute[]
  /** The container in which `run.start` runs, unless that is empty. */
  readonly main: string
  /** Production's host names, which the pages of other regions must not call. */
  readonly productionHosts?: readonly string[] | undefined
  /** Only in the spec of a worker: the group consists of `main` alone, with its own command. */
  readonly isWorker?: true | undefined
}

/** Whether a task with these settings starts a whole group, as `release.atStart` does, instead of one command. */
export const startsGroup = ({
  start,
  compose,
}: {
  readonly start: string
  readonly compose?: ComposeRun | undefined
}): boolean =>
  start === "" &&
  compose?.containers.some(({ name, role }) => name === compose.main && role !== "task") === true

/** The part of a container that a build needs. */
export type ComposeImage = Pick<ComposeContainer, "name" | "image" | "build" | "defaults">

/** The configuration key for a file that is not committed. */
export const fileKey = (path: string): string => `file.${path.replaceAll(/[^\w.-]/g, "_")}`

/** The entry of `run.data` for a path in a container that has no volume of the Compose file. */
export const containerFolder = (service: string, path: string): string => `containers/${service}${path}`
