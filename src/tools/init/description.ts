import type { Settings } from "./pipeline-file.ts"
import type { Line } from "./production-env.ts"
import type { Answers } from "./questions.ts"
import type { Login } from "./trial/front-page.ts"
import type { Verdict } from "./verdict.ts"

export type InitOptions = Answers & {
  readonly app?: string
  readonly notify?: Settings["notify"]
  readonly start?: string
  readonly test?: string
  readonly build?: string
  readonly services?: boolean
  /** The owner's values for production.env. */
  readonly set?: Readonly<Record<string, string>>
  /** The bytes that the server has free for this application. */
  readonly memory?: number
  readonly api?: boolean
  readonly login?: Login
  readonly trial: boolean
  readonly trialNetwork?: boolean
  /** The file gets `explore` after a trial of its own, without one, or not at all. */
  readonly exploration: "try" | "assume" | "none"
  /** Present if a person can answer questions. `suggestion`: a domain that the project names. */
  readonly askForHost?: ((suggestion: string | undefined) => Promise<string | undefined>) | undefined
  /** This machine is the server. */
  readonly isOnServer?: boolean
}

/** What the next steps depend on. */
export type Needs = {
  /** The arguments of the import, with any comment. Absent if there is nothing to import. */
  readonly imported: { readonly source: string; readonly comment?: string | undefined } | undefined
  /** Present if the sandbox may use production's database, unless it gets the variables that this describes. */
  readonly secondDatabase?: string | undefined
}

/** What `init` has found out about a file. */
export type Report = {
  readonly app: string
  /** Absent if no trial was asked for. */
  readonly verdict: Verdict | undefined
  /** Sentences about what the file does. */
  readonly remarks: readonly string[]
  /** Problems that immunity.yaml cannot solve, each with a remedy. */
  readonly notes: readonly string[]
  readonly configuration: readonly Line[]
  readonly needs: Needs
}

/** `file` is the text of a new immunity.yaml. */
export type Description = Report & {
  readonly file: string
  /** The files or the stack that it is based on. */
  readonly by: string
  /** The questions that a guess has answered, and the table of a proposal. */
  readonly choices: readonly string[]
}
