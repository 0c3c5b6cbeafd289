import type { FastifyReply, FastifyRequest } from "fastify"
import { viewer } from "./access.ts"
import type { Frame, PageData, PageName } from "./contract/pages.ts"
import type { ApiParts } from "./parts.ts"

/** Renders a page in the shared layout. */
export function showPage<Name extends PageName>(
  parts: ApiParts,
  request: FastifyRequest,
  reply: FastifyReply,
  name: Name,
  data: PageData[Name],
): FastifyReply {
  const isSignIn = name === "login" || request.url.startsWith("/login")
  const { app } = (request.params ?? {}) as { readonly app?: string }
  const frame: Frame = {
    now: parts.clock.now(),
    // Anonymous users can open these pages even on a private server.
    killed: isSignIn || name === "problem" || name === "problems" ? [] : parts.killSwitch.because(),
    signedIn: !isSignIn && viewer(request, parts),
    returnTo: request.method === "GET" && !isSignIn ? request.url.split("?")[0] : app && `/a/${app}`,
  }
  return reply
    .type("text/html; charset=utf-8")
    .header("cache-control", "no-store")
    .send(parts.pages.render(name, { ...frame, ...data }))
}
