/** The jobs that run at the same time share this many workers. On two cores, tests wait more than they compute. */
export const workerCount = 4

/** What a job takes from the machine while it runs. */
export type Demands = {
  /** How many of the workers it occupies, which also sets its share of the CPU. */
  readonly workers: number
  /** Chromium aborts its requests when a network interface appears, so it must not run beside `addsInterfaces`. */
  readonly usesBrowser?: boolean
  /** It starts containers, or creates network namespaces. */
  readonly addsInterfaces?: boolean
  /** The name of something that only one job can have at a time. */
  readonly exclusive?: string
}

/** One process of a run: a test file, a part of a long one, or a script that checks the product. */
export type Job = Demands & {
  /** The file and its flags. Durations and results are recorded under this name. */
  readonly name: string
  readonly file: string
  readonly command: readonly [string, ...string[]]
  /** The parts of `scripts/setup.sh` that install its programs. */
  readonly needs: readonly string[]
  /** Whether CI runs it for every commit, in turn with the others, or never. The complete run has every job. */
  readonly inCi: "always" | "in-turn" | "never"
  /** Its recorded duration, or an assumed one. */
  readonly seconds: number
}
