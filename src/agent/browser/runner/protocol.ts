/** The input of the runner, passed as JSON in IMMUNITY_BROWSER_CHECK. */
export type CheckRequest = {
  readonly executable: string
  readonly pages: readonly string[]
  /** The origin of the new release. */
  readonly candidate: string
  /** The origin of the previous release, if one is running. */
  readonly baseline?: string | undefined
}

/** The only exit code that fails a release. The last line of output is the reason. */
export const regressionExitCode = 42

/** Page content is untrusted: it must not add log lines or terminal escape sequences. */
export const singleLine = (text: string): string => text.replace(/[\p{C}\s]+/gu, " ").trim()
