import type { SessionResponse } from "../../core/model/session.ts"

export {
  clientTimeout,
  maxInputBytes,
  maxRunTimeout,
  type RunResult,
  type SessionRequest,
  type SessionSpec,
  type WindowSize,
} from "../../core/model/session.ts"
export { shellQuoted } from "../../core/model/shell.ts"

/** `waiting`: why the command's server cannot be reached or has not accepted it yet. */
export type SessionView = SessionResponse & { readonly waiting?: string | undefined }
