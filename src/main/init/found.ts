/** How to build and run a project, as detected from its files. */
export type Found = {
  /** The file that names the start command. */
  readonly by: string
  readonly start: string
  readonly env: Readonly<Record<string, string>>
  readonly build: string | undefined
  readonly health: string
  /** Whether it uses a front-end framework, so that the browser check applies. */
  readonly isFrontend?: boolean | undefined
  /** Problems that immunity.yaml cannot solve, each with a remedy. */
  readonly notes: readonly string[]
}
