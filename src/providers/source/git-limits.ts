import { maxima } from "../../core/model/maxima.ts"
/** Limits for git; durations in milliseconds. */
export type GitLimits = {
  /** For a request to the repository or to the mirror. */
  readonly queryMs: number
  /** For a fetch, which includes the whole history at first, and for sending a tree. */
  readonly fetchMs: number
  /** Maximum changed paths of one commit; others are omitted. */
  readonly paths: number
  /**
   * Maximum bytes of immunity.yaml; a longer file is replaced by one blank more than that, which its reader
   * rejects.
   */
  readonly configBytes: number
  /** Maximum bytes of a tree's tar. */
  readonly archiveBytes: number
}

export const defaultLimits: GitLimits = {
  queryMs: 20_000,
  fetchMs: 300_000,
  paths: 5_000,
  configBytes: maxima.fileBytes,
  archiveBytes: 2 * 1024 * 1024 * 1024,
}

export const megabyte = 1024 * 1024
