/** Why a call failed, with the HTTP status of each reason. Callers decide on the code, never on the message. */
const statuses = {
  "bad-json": 400,
  unsupported: 400,
  forbidden: 403,
  "unknown-method": 404,
  stale: 409,
  "address-in-use": 409,
  "too-large": 413,
  invalid: 422,
  released: 422,
  internal: 500,
  "not-ready": 503,
  "not-saved": 507,
} as const

export type ErrorCode = keyof typeof statuses

export const isErrorCode = (code: unknown): code is ErrorCode =>
  typeof code === "string" && Object.hasOwn(statuses, code)

/** Thrown by a reader or a handler; the server sends its code and message to the caller. */
export class RpcError extends Error {
  readonly code: ErrorCode

  constructor(code: ErrorCode, message: string) {
    super(message)
    this.code = code
  }

  get status(): number {
    return statuses[this.code]
  }
}

/** The error response of a peer. It is no `RpcError`, so that a server does not pass it on as its own. */
export class RemoteError extends Error {
  readonly code: ErrorCode
  /** The peer's own message. */
  readonly reason: string

  constructor(peer: string, code: ErrorCode, reason: string) {
    super(`the ${peer} refused: ${reason}`)
    this.code = code
    this.reason = reason
  }
}
