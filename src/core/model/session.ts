import type { Duration } from "./time.ts"

export type WindowSize = { readonly rows: number; readonly columns: number }

/** How a one-off command is connected to its client. A terminal implies `stdin`. */
export type SessionSpec = {
  readonly stdin: boolean
  readonly terminal?: (WindowSize & { readonly term: string }) | undefined
}

/** Every request is safe to repeat, and tells the agent that the client is still attached. Data is Base64. */
export type SessionRequest = {
  /** Acknowledges this many output chunks, and waits briefly for more. */
  readonly cursor?: number | undefined
  readonly input?: { readonly index: number; readonly data: string; readonly end: boolean } | undefined
  readonly size?: WindowSize | undefined
  readonly cancel?: boolean | undefined
}

export type OutputChunk = { readonly stream: "stdout" | "stderr"; readonly data: string }

export type RunResult = { readonly exitCode: number } | { readonly failure: string }

export type SessionResponse = {
  readonly output: readonly OutputChunk[]
  /** The number of input chunks accepted so far; the client repeats a chunk until it is counted. */
  readonly accepted: number
  /** Present once no more output follows. */
  readonly result?: RunResult | undefined
}

/** A command is stopped when its client has sent no request for this long. */
export const clientTimeout: Duration = 30_000
export const maxInputBytes = 192 * 1024
export const maxRunTimeout: Duration = 86_400_000
