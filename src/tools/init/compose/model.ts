// Paths on this machine are relative to the project's root and normalized, with "." for the root.
// A path that leaves the root keeps its leading ../, / or ~.

import type { Value } from "../../../config/compose/interpolate.ts"

export type { Value }

export type Mount = {
  readonly kind: "volume" | "bind" | "tmpfs"
  readonly source: string | undefined
  readonly target: string
  readonly isReadOnly: boolean
}

export type ComposeService = {
  readonly name: string
  readonly image: string | undefined
  readonly build:
    | {
        readonly context: string
        /** Relative to the project's root, like the context. */
        readonly dockerfile: string
        readonly target: string | undefined
        readonly args: Readonly<Record<string, Value>>
      }
    | undefined
  /** Words; a string is split as Compose does. */
  readonly entrypoint: readonly string[] | undefined
  readonly command: readonly string[] | undefined
  readonly workingFolder: string | undefined
  /** From `env_file`, then from `environment`. A bare NAME means ${NAME}. */
  readonly environment: Readonly<Record<string, Value>>
  /** `readFrom` is the file itself if it is committed, else its committed example. */
  readonly envFiles: readonly { readonly path: string; readonly readFrom: string | undefined }[]
  /** TCP only: `ports`, then `expose`, then Traefik's label for the port. Of a range, the first port. */
  readonly ports: readonly { readonly target: number; readonly published: number | undefined }[]
  /** From `volumes` and `tmpfs`. */
  readonly mounts: readonly Mount[]
  /** The words after CMD. CMD-SHELL or a string gives ["sh", "-c", text]. Undefined if disabled. */
  readonly healthTest: readonly string[] | undefined
  /** From `depends_on` and `links`. */
  readonly dependsOn: readonly { readonly name: string; readonly mustComplete: boolean }[]
  /** `container_name`, `hostname`, network aliases, and the aliases that other services' links give it. */
  readonly aliases: readonly string[]
  readonly restart: string | undefined
  readonly replicas: number | undefined
  readonly profiles: readonly string[]
  /**
   * Every key of the service that the fields above do not represent, or only in part, as a dotted path:
   * "user", "build.cache_from", "deploy.resources", or "ports" if one could not be read. Omits x-* keys.
   */
  readonly otherKeys: readonly string[]
}

export type Compose = {
  readonly files: readonly string[]
  readonly resolvedBy: "compose" | "specification"
  /** In the order of the file, with the services of every profile. */
  readonly services: readonly ComposeService[]
  /** The named volumes at the top level. */
  readonly volumes: readonly string[]
  /** Top-level keys other than services, volumes, version, name, include and x-*. */
  readonly otherKeys: readonly string[]
}

export const textsOf = (values: Readonly<Record<string, Value>>): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(values).map(([name, { text }]) => [name, text]))
