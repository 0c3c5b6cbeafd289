/** An application's name: `[a-z][a-z0-9-]{0,39}`. */
export type AppName = string

/** A region's name inside one application. */
export type RegionName = string

/** The name of a server with an agent. */
export type ServerName = string

/** Accepts any plain string, but not an id of another kind. */
type Id<Kind> = string & { readonly idKind?: Kind }

/** A full git commit id, 40 or 64 hex digits. */
export type CommitId = Id<"commit">

/** The digest of an artifact: `sha256:<64 hex>` over the manifest of its files. */
export type Digest = `sha256:${string}`

/**
 * The id of the commit, for its first artifact. A rebuild is another release, `<commit>.b2`, and so is either one with
 * a changed configuration: `<commit>.c7`, `<commit>.b2.c7`.
 */
export type ReleaseId = Id<"release">

/** Numbers the rollouts of one application, from 1; `papi#7`. Never reused. */
export type RolloutNumber = number

/** One running copy. Contains application, region, rollout and a serial; never reused. */
export type InstanceId = string

/** The instances of one pool and process type that a platform manages; named like an instance. */
export type GroupId = string

/**
 * A sandboxed run of a command on an agent, with a deterministic id: `papi-build-7be2d4e-1`. Never reused.
 */
export type JobId = string

/** The display form: `7be2d4e`, or `7be2d4e.b2.c3` with the numbers of a rebuild and a configuration. */
export function shortCommit(id: CommitId | ReleaseId): string {
  const [commit = "", ...suffixes] = id.split(".")
  return [commit.slice(0, 7), ...suffixes].join(".")
}
