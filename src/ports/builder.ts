import type { BuiltImage } from "../core/model/built-image.ts"
import type { ComposeImage } from "../core/model/compose/model.ts"
import type { CommitId, Digest } from "../core/model/ids.ts"
import type { Origin } from "../core/model/origin.ts"
import type { Duration } from "../core/model/time.ts"
import type { CacheOwner, Containers } from "./containers.ts"
import type { JobPriority } from "./sandbox.ts"

/** Paths within the artifact of a static site, and the build variable that carries `static.image`. */
export const staticSite = {
  folder: ".immunity-site",
  server: ".immunity-site/server.mjs",
  imageVariable: "IMMUNITY_STATIC_IMAGE",
} as const

export type BuildVariables = {
  readonly variables?: Readonly<Record<string, string>> | undefined
  /** Variables that a builder must not record anywhere. */
  readonly secrets?: Readonly<Record<string, string>> | undefined
}

export type BuildSpec = BuildVariables & {
  readonly job: string
  readonly commit: CommitId
  readonly origin?: Origin | undefined
  /** The address of an image that CI built; it is taken as it is, and nothing is built. */
  readonly image?: string | undefined
  /** A folder with the tree at the commit; used once, then removed. */
  readonly workspace: string
  /** A folder for HOME and temporary files, which are not part of the artifact; used once, then removed. */
  readonly scratch: string
  /** Contains `workspace` and `scratch`; the folders of other jobs are beside it. */
  readonly jobFolder?: string | undefined
  /** The PATH of the command, with the release's Node; absent: the builder's own. */
  readonly path?: string | undefined
  /** A folder of programs that leads the PATH. The command must be unable to change it. */
  readonly tools?: string | undefined
  readonly command: string | undefined
  readonly output: string
  /** See `BuildPolicy.dockerfile`. */
  readonly dockerfile?: string | undefined
  readonly target?: string | undefined
  /** See `BuildPolicy.images`. */
  readonly images?: readonly ComposeImage[] | undefined
  /** Pull the base images again, and use no cached layer. */
  readonly fresh?: boolean | undefined
  /** The job of the latest fresh build. No `RUN` is taken from a cache that is older. */
  readonly cacheSince?: string | undefined
  /** Called as each image of a group, and each instruction of a Dockerfile, begins. */
  readonly onStep?: ((step: string) => void) | undefined
  readonly cache?: CacheOwner | undefined
  readonly network: "none" | "allowed"
  readonly timeout: Duration
  readonly priority?: JobPriority | undefined
  /** A static site in the output's folder `root`. */
  readonly site?: { readonly root: string } | undefined
  /** Runs before the command. */
  readonly prepare?: (() => Promise<void>) | undefined
  /** Runs after the command has succeeded, on the output's real path. */
  readonly finish?: ((output: string) => Promise<void>) | undefined
}

export type Built =
  | { readonly kind: "built"; readonly digest: Digest; readonly bytes: number; readonly image?: BuiltImage }
  | { readonly kind: "failed"; readonly because: string }

/** Builds an immutable artifact from a source tree, in a sandbox. */
export interface Builder extends Partial<Pick<Containers, "forgetCache" | "makeRoom">> {
  build(spec: BuildSpec, log: (chunk: Uint8Array) => void, signal: AbortSignal): Promise<Built>
}
