import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify"
import { Type } from "typebox"
import { type SignInProvider, TooManyAttempts } from "../../ports/users.ts"
import { cookie, cookieName, sameOrigin, sameText, usersFor } from "../access.ts"
import { check } from "../check.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { showPage } from "../show-page.ts"

const field = Type.Optional(Type.String())
const SignInBody = Type.Object({ name: field, password: field, token: field, to: field })

/** Signing in trades a password, a provider's word or the server's token for a cookie of this site alone. */
export function loginRoutes(api: FastifyInstance, parts: ApiParts): void {
  const originOf = ({ onDomain }: FastifyRequest): string => onDomain?.origin ?? parts.publicUrl?.() ?? ""
  const setCookie = (reply: FastifyReply, name: string, value: string, scope: string): FastifyReply => {
    const secure = originOf(reply.request).startsWith("https:") ? "; Secure" : ""
    return reply.header("set-cookie", `${cookieName(reply.request, name)}=${value}; ${scope}${secure}`)
  }
  const keep = (reply: FastifyReply, session: string, seconds = 43_200): FastifyReply => {
    // A strict cookie is not sent with a link from a chat or a mail, so each notification would ask for the password.
    const site = reply.request.onDomain ? "Lax" : "Strict"
    return setCookie(reply, "immunity", session, `Path=/; HttpOnly; SameSite=${site}; Max-Age=${seconds}`)
  }

  api.get<{ Querystring: { to?: string } }>("/login", async (request, reply) =>
    showLogin(parts, request, reply, request.query.to),
  )
  api.post("/login", { config: { token: "none" } }, async (request, reply) => {
    sameOrigin(request)
    const { name, password = "", token = "", to } = check(SignInBody, request.body ?? {})
    const session =
      name === undefined ? ofToken(parts, request, token) : await ofPerson(parts, request, name, password)
    return keep(reply, session).redirect(local(to), 303)
  })
  api.post("/logout", { config: { token: "none" } }, async (request, reply) => {
    sameOrigin(request)
    return keep(reply, "", 0).redirect("/", 303)
  })

  const back = (request: FastifyRequest): string => `${originOf(request)}/login/back`
  api.get<{ Querystring: { to?: string } }>("/login/provider", async (request, reply) => {
    const { url, memory } = await providerIn(parts).begin(back(request)).catch(providerFailed)
    // Lax, for the browser comes back from another site.
    const scope = `Path=${request.onDomain ? "/" : "/login"}; HttpOnly; SameSite=Lax; Max-Age=600`
    return setCookie(reply, "immunity-login", `${memory}~${local(request.query.to)}`, scope).redirect(
      url,
      303,
    )
  })
  api.get("/login/back", async (request, reply) => {
    const [memory = "", to = ""] = cookie(request, "immunity-login")?.split("~") ?? []
    if (memory === "") throw new ApiError("wrong-token", "the sign-in has expired: start again at /login")
    const callbackUrl = `${back(request)}${request.url.slice(request.url.indexOf("?"))}`
    const identity = await providerIn(parts).finish(callbackUrl, memory).catch(providerFailed)
    const session = usersFor(request, parts)?.sessionOf(identity)
    if (session === undefined)
      throw new ApiError(
        "wrong-token",
        `no user has the email address ${identity.email}, and none of its groups has a role: ask an administrator to add it with immunity user set --email`,
      )
    // A page, not a redirect: the browser would send no strict cookie on the way from another site.
    return showPage(parts, request, keep(reply, session), "signed-in", { to: local(to) })
  })
}

function providerIn({ users }: ApiParts): SignInProvider {
  const provider = users?.provider()
  if (provider) return provider
  throw new ApiError("not-found", "single sign-on is not configured; sign in with a password at /login")
}

function providerFailed(error: unknown): never {
  const because = error instanceof Error ? error.message : error
  throw new ApiError(
    "wrong-token",
    `the identity provider did not confirm an email address: ${because}. Start again at /login`,
  )
}

function ofToken({ token }: ApiParts, { onDomain }: FastifyRequest, given: string): string {
  // The cookie would be the token itself, and browsers would send it to the next owner of the name.
  if (onDomain)
    throw new ApiError(
      "wrong-token",
      "the server's token does not sign in at this address; add a user on the server with immunity user set",
    )
  if (sameText(given.trim(), token)) return token
  throw new ApiError(
    "wrong-token",
    "this token is invalid; use the one in the file `token` in the server's data directory",
  )
}

async function ofPerson(
  parts: ApiParts,
  request: FastifyRequest,
  name: string,
  password: string,
): Promise<string> {
  const users = usersFor(request, parts)
  const session = await users
    ?.signIn(name.trim(), password, request.onDomain?.client)
    .catch((error: unknown) => {
      throw error instanceof TooManyAttempts ? new ApiError("too-many-tries", error.message) : error
    })
  if (session === undefined)
    throw new ApiError(
      "wrong-token",
      "incorrect username or password; an administrator can reset the password",
    )
  return session
}

/** Only paths of our own are worth going to after signing in. */
const local = (to: string | undefined): string => (to && /^\/(?!\/)[\w/.-]*$/.test(to) ? to : "/")

/** `to`: the page to open after signing in. `problem`: why the last attempt failed. */
export const showLogin = (
  parts: ApiParts,
  request: FastifyRequest,
  reply: FastifyReply,
  to?: string,
  problem?: string,
): FastifyReply =>
  showPage(parts, request, reply, "login", {
    to: local(to),
    hasUsers: parts.users?.known() ?? false,
    provider: parts.users?.provider()?.name,
    acceptsToken: !request.onDomain,
    problem,
  })
