// Released agents and routers wrap errors differently, and each side of an upgrade expects its own form.
import { type ErrorCode, isErrorCode, type RpcError } from "../errors.ts"
import { isRecord } from "../readers.ts"

export type Peer = "agent" | "router"

const routerCodes: ReadonlyMap<ErrorCode, string> = new Map([
  ["unknown-method", "no-verb"],
  ["not-saved", "not-kept"],
])

export function encodeError(
  peer: Peer,
  { code, message, status }: RpcError,
): { readonly status: number; readonly body: object } {
  if (peer === "router") return { status, body: { error: { code: routerCodes.get(code) ?? code, message } } }
  return { status: status < 500 ? 400 : 500, body: { error: message, code } }
}

/** Released agents send no code, so their status decides. */
export function decodeError(
  status: number,
  body: unknown,
): { readonly code: ErrorCode; readonly message: string } {
  const outer = isRecord(body) ? body : {}
  const { code: sent, message } = isRecord(outer.error)
    ? outer.error
    : { code: outer.code, message: outer.error }
  const code = [...routerCodes].find(([, wire]) => wire === sent)?.[0] ?? sent
  return {
    code: isErrorCode(code) ? code : status === 400 ? "invalid" : "internal",
    message: typeof message === "string" ? message : `HTTP ${status}`,
  }
}
