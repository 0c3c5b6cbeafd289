import type { Duration } from "../core/model/time.ts"

/** `low`: the command yields the CPU to other processes. */
export type JobPriority = "low" | "normal"

export type SandboxSpec = {
  /** Run through `sh -c`. */
  readonly command: string
  readonly cwd: string
  /** The job's own folder, which contains `cwd`. Where possible, the command sees nothing else in its parent. */
  readonly jobFolder?: string | undefined
  /** The whole environment; nothing else is inherited. */
  readonly env: Readonly<Record<string, string>>
  readonly timeout: Duration
  /** Absent: `normal`. */
  readonly priority?: JobPriority | undefined
  /** `none`: only a private loopback, where the machine supports that; otherwise the log says so. */
  readonly network: "none" | "allowed"
  /** Unix sockets that the command cannot connect to, where the machine supports that. */
  readonly coveredSockets?: readonly string[] | undefined
}

export type SandboxOutcome =
  | { readonly kind: "exited"; readonly code: number }
  | { readonly kind: "timed-out" }
  | { readonly kind: "killed"; readonly signal: string }

/** Runs a command from a repository with limits and in isolation; no process of it remains afterwards. */
export interface Sandbox {
  /** Gives a folder and its contents to the user that runs the commands. */
  grant(folder: string): Promise<void>
  run(spec: SandboxSpec, log: (chunk: Uint8Array) => void, signal: AbortSignal): Promise<SandboxOutcome>
}
