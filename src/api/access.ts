import { createHash, createHmac, timingSafeEqual } from "node:crypto"
import type { FastifyRequest } from "fastify"
import { mayDo, type Permissions, type Role } from "../core/model/permissions.ts"
import type { User, UserDirectory } from "../ports/users.ts"
import { ApiError, type ApiParts } from "./parts.ts"

/** Refuses changes that another site's page sends with this browser's cookie. */
export function sameOrigin(request: FastifyRequest): void {
  const site = request.headers["sec-fetch-site"]
  const { origin, host } = request.headers
  // An application on a sibling domain is the same site, so its pages send the cookie, and they can hide their origin.
  const isOwnOrigin = request.onDomain
    ? origin === request.onDomain.origin
    : origin === "null" || URL.parse(origin ?? "")?.host === host
  const foreign =
    (site !== undefined && site !== "same-origin" && site !== "none") ||
    (origin !== undefined && !isOwnOrigin)
  if (foreign)
    throw new ApiError(
      "cross-origin",
      "cross-site request rejected: make changes in Immunity's web UI, or use the CLI",
    )
}

/**
 * Allows measurements alone, for instances run code of any commit. Derived from the token, so that control
 * planes that share the token share this one too.
 */
export const pushToken = (token: string): string =>
  createHmac("sha256", token).update("immunity measurements").digest("base64url")

/** Allows a registry to report images of one application; derived as the push token is. */
export const imageKey = (token: string, app: string): string =>
  createHmac("sha256", token).update(`immunity images ${app}`).digest("base64url")

declare module "fastify" {
  interface FastifyRequest {
    /** The authenticated user; absent with the server's token, whose holder supplies a name. */
    person?: User | undefined
  }
}

type Known = Pick<ApiParts, "token" | "users" | "domain">

export const usersFor = (
  { onDomain }: FastifyRequest,
  { users, domain }: Known,
): UserDirectory | undefined => (onDomain ? domain?.users() : users)

/** With the prefix, browsers let no other host set the cookie, and send it to no other. */
export const cookieName = ({ onDomain }: FastifyRequest, name: string): string =>
  onDomain ? `__Host-${name}` : name

/** Finds out who sends a request, and throws where nothing valid was shown. `push`: measurements alone. */
export function authorise(request: FastifyRequest, known: Known, push: boolean): void {
  const [{ token }, users] = [known, usersFor(request, known)]
  const [, bearer] = /^Bearer +(.*)$/i.exec(request.headers.authorization ?? "") ?? []
  const given = bearer ?? cookie(request, "immunity")
  if (given === undefined) {
    throw new ApiError(
      "no-token",
      request.onDomain || users?.known()
        ? "sign in at /login, or send a token"
        : `${request.method === "GET" ? "reading requires" : "changes require"} a token: use the one in the file \`token\` in the server's data directory`,
    )
  }
  if (sameText(given, token) || (push && sameText(given, pushToken(token)))) return
  request.person = bearer === undefined ? users?.ofSession(given) : users?.ofToken(given)
  if (!request.person)
    throw new ApiError(
      "wrong-token",
      "this token is invalid: it has expired, or belongs to another server or an earlier start. Create one with: immunity token create",
    )
}

/** Throws if the user lacks the role for the application, or for the whole server if none is given. */
export function permit(
  { person }: FastifyRequest,
  parts: ApiParts,
  role: Role,
  app: string | undefined,
): void {
  if (!person || hasRole(parts, person, role, app)) return
  const place = app === undefined ? "this server and all its applications" : app
  throw new ApiError(
    "not-allowed",
    `${person.name} lacks the role "${role}" for ${place}: ask an administrator to grant it on the server with immunity user set`,
  )
}

export const hasRole = (parts: ApiParts, user: User, role: Role, app: string | undefined): boolean =>
  grants(parts, user, role, app) && (!user.token || grants(parts, user.token, role, app))

/** A preview inherits the role for its application, unless there is one for the preview itself. */
function grants({ engine }: ApiParts, held: Permissions, role: Role, app: string | undefined): boolean {
  const named = Object.keys(held.apps ?? {})
  if (app === undefined || named.includes(app)) return mayDo(held, role, app)
  // Checking the name first keeps lists from loading the state of every application.
  const parent = named.find((name) => app.startsWith(name) && engine.state(app)?.source.preview?.of === name)
  return mayDo(held, role, parent ?? app)
}

export function cookie(request: FastifyRequest, name: string): string | undefined {
  const start = `${cookieName(request, name)}=`
  // Only spaces are skipped: a sibling domain may set a name that has other white space before the prefix.
  return request.headers.cookie
    ?.split(/; */)
    .find((pair) => pair.startsWith(start))
    ?.slice(start.length)
}

/** The signed-in user; `true` if the browser has the server's token, `false` if it is anonymous. */
export function viewer(request: FastifyRequest, known: Known): string | boolean {
  const given = cookie(request, "immunity")
  if (given === undefined) return false
  if (sameText(given, known.token)) return true
  try {
    return usersFor(request, known)?.ofSession(given)?.name ?? false
  } catch {
    // Pages still render if the users file is damaged; commands report the error.
    return false
  }
}

/** Compares in constant time to prevent timing attacks. */
export function sameText(a: string, b: string): boolean {
  const hash = (text: string) => createHash("sha256").update(text).digest()
  return timingSafeEqual(hash(a), hash(b))
}

/**
 * Visible text on one line. Joiners are allowed only between letters of scripts that need them, such as
 * Persian and Hindi: elsewhere they would make two names look the same.
 */
const nameForm =
  /^(?=.*\S)(?:[^\p{C}\p{Zl}\p{Zp}]|(?<=[[\p{L}\p{M}]--[\p{sc=Latn}\p{sc=Grek}\p{sc=Cyrl}\p{sc=Zinh}]])[\u200c\u200d](?=[\p{L}--[\p{sc=Latn}\p{sc=Grek}\p{sc=Cyrl}]])){1,80}$/v

/**
 * The name that the journal records for a request: the proven one, or else the one in a header,
 * percent-decoded, or on a form (`said`). Throws where a name could not be displayed.
 */
export function actorOf(request: FastifyRequest, header?: string): string {
  if (request.person) return request.person.name
  const given = header || request.headers["x-immunity-actor"]
  if (given === undefined) return "operator"
  const name = header || decoded(String(given))
  if (name === undefined || !isName(name))
    throw new ApiError(
      "bad-request",
      "x-immunity-actor is invalid: use one line of at most 80 characters, and percent-encode non-ASCII characters",
    )
  return name
}

export const isName = (text: string): boolean => nameForm.test(text)

function decoded(text: string): string | undefined {
  try {
    return decodeURIComponent(text)
  } catch {
    return undefined
  }
}
