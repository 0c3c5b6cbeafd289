import type { TObject, TSchema } from "typebox"
import type { Role } from "../../core/model/permissions.ts"

/** Secrets that allow a change: the push token measurements alone, the server's token everything. */
export type Token = "none" | "push" | "server"

/** One operation of the HTTP API: its route and its entry in the OpenAPI document. */
export type Operation = {
  readonly method: "get" | "post" | "put" | "delete"
  /** With parameters in braces: `/v1/apps/{app}`. */
  readonly path: `/${string}`
  readonly summary: string
  /** The weakest token that is enough; absent: the server's for every method that changes something. */
  readonly token?: Token
  /** The role required of signed-in users; mandatory for mutating methods. */
  readonly role?: Role
  readonly body?: TObject
  readonly response?: TSchema
  /** The content type of a non-JSON response. */
  readonly type?: string
  /** Query parameters, all optional, with their descriptions. */
  readonly query?: Readonly<Record<string, string>>
  /** The success status; defaults to 200. */
  readonly status?: number
}

/** The least privileged token that is accepted. Reads need none. */
export const tokenFor = (method: string, token: Token = "server"): Token =>
  /^(get|head)$/i.test(method) ? "none" : token
