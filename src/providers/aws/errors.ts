import { errorText } from "../../lib/error-text.ts"
import { InsufficientCapacity } from "../../ports/compute.ts"

/** AWS's error code. For some codes, the SDK's class name adds a suffix. */
export const codeOf = (error: unknown): string =>
  error instanceof Error ? error.name.replace(/(Exception|Fault)$/, "") : ""

/** A handler for `catch` that turns the errors with these codes into undefined. */
export const ignoring =
  (...codes: readonly string[]) =>
  (error: unknown): undefined => {
    if (codes.includes(codeOf(error))) return undefined
    throw error
  }

/** Whether IAM refused the call. */
export const isDenied = (error: unknown): boolean =>
  ["AccessDenied", "UnauthorizedOperation"].includes(codeOf(error))

/** For calls that the IAM policy of earlier versions lacks, and that a release can do without. */
export function ignoringDenied(error: unknown): undefined {
  if (isDenied(error)) return undefined
  throw error
}

/** Auto Scaling has no code for a missing group or instance, only a ValidationError with this text. */
export function ignoringMissing(error: unknown): undefined {
  if (codeOf(error) === "ValidationError" && /not found/i.test(errorText(error))) return undefined
  throw error
}

const isQuota = (code: string): boolean =>
  code !== "RequestLimitExceeded" &&
  /LimitExceeded$|^TooMany(Unique)?Target|^Insufficient\w*Capacity$/.test(code)

/** Adds AWS's code to its message, and marks the errors that more quota or capacity would resolve. */
export function translated(error: unknown, action: string): Error {
  const code = codeOf(error)
  const fromAws = error instanceof Error && "$fault" in error
  const message = `${action}: ${errorText(error)}${fromAws ? ` (${code})` : ""}`
  return isQuota(code) ? new InsufficientCapacity(message) : new Error(message, { cause: error })
}
