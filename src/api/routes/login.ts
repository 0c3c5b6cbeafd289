import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify"
import { type SignInProvider, TooManyAttempts } from "../../ports/users.ts"
import { cookie, sameOrigin, sameText } from "../access.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { showPage } from "../show-page.ts"

/** Signing in trades a password, a provider's word or the server's token for a cookie of this site alone. */
export function loginRoutes(api: FastifyInstance, parts: ApiParts): void {
  const secure = (): string => (parts.publicUrl?.().startsWith("https:") ? "; Secure" : "")
  const keep = (reply: FastifyReply, session: string, seconds = 43_200): FastifyReply =>
    reply.header(
      "set-cookie",
      `immunity=${session}; Path=/; HttpOnly; SameSite=Strict; Max-Age=${seconds}${secure()}`,
    )

  api.get<{ Querystring: { to?: string } }>("/login", async (request, reply) =>
    showLogin(parts, request, reply, request.query.to),
  )
  type Given = { Body: { name?: string; password?: string; token?: string; to?: string } }
  api.post<Given>("/login", { config: { token: "none" } }, async (request, reply) => {
    sameOrigin(request)
    const { name, password = "", token = "", to } = request.body ?? {}
    const session = name === undefined ? ofToken(parts, token) : await ofPerson(parts, name, password)
    return keep(reply, session).redirect(local(to), 303)
  })
  api.post("/logout", { config: { token: "none" } }, async (request, reply) => {
    sameOrigin(request)
    return keep(reply, "", 0).redirect("/", 303)
  })

  const back = (): string => `${parts.publicUrl?.()}/login/back`
  api.get<{ Querystring: { to?: string } }>("/login/provider", async ({ query }, reply) => {
    const { url, memory } = await providerIn(parts).begin(back()).catch(providerFailed)
    // Lax, for the browser comes back from another site.
    return reply
      .header(
        "set-cookie",
        `immunity-login=${memory}~${local(query.to)}; Path=/login; HttpOnly; SameSite=Lax; Max-Age=600${secure()}`,
      )
      .redirect(url, 303)
  })
  api.get("/login/back", async (request, reply) => {
    const [memory = "", to = ""] = cookie(request, "immunity-login")?.split("~") ?? []
    if (memory === "") throw new ApiError("wrong-token", "the sign-in has expired: start again at /login")
    const callbackUrl = `${back()}${request.url.slice(request.url.indexOf("?"))}`
    const identity = await providerIn(parts).finish(callbackUrl, memory).catch(providerFailed)
    const session = parts.users?.sessionOf(identity)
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

function ofToken({ token }: ApiParts, given: string): string {
  if (sameText(given.trim(), token)) return token
  throw new ApiError(
    "wrong-token",
    "this token is invalid; use the one in the file `token` in the server's data directory",
  )
}

async function ofPerson({ users }: ApiParts, name: string, password: string): Promise<string> {
  const session = await users?.signIn(name.trim(), password).catch((error: unknown) => {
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

/** `to`: the page to open after signing in. */
export const showLogin = (
  parts: ApiParts,
  request: FastifyRequest,
  reply: FastifyReply,
  to?: string,
): FastifyReply =>
  showPage(parts, request, reply, "login", {
    to: local(to),
    hasUsers: parts.users?.known() ?? false,
    provider: parts.users?.provider()?.name,
  })
