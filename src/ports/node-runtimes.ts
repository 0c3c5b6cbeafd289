import type { AppName } from "../core/model/ids.ts"

export type BuildRuntime =
  | { readonly kind: "chosen"; readonly version: string; readonly path: string; readonly because: string }
  | { readonly kind: "failed"; readonly because: string }

export type RuntimeRequest = {
  readonly app: AppName
  /** The commit's files. */
  readonly tree: string
  /** The application's folder in the tree, whose files come first; absent: the tree itself. */
  readonly folder?: string | undefined
  readonly variables: Readonly<Record<string, string>>
  /** Whether the application was built on this server before. */
  readonly hasArtifacts: boolean
}

/** The versions of Node on a server. Each `path` is a PATH on which `node` is that version. */
export interface NodeRuntimes {
  forBuild(request: RuntimeRequest, signal: AbortSignal): Promise<BuildRuntime>
  /** For a release that was built with this version. With a warning, another one had to be taken. */
  forRelease(version: string): Promise<{ readonly path: string; readonly warning?: string }>
}
