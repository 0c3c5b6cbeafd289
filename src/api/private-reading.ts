import type { FastifyRequest } from "fastify"
import { authorise, hasRole, permit } from "./access.ts"
import type { ApiParts } from "./parts.ts"

/** Also for strangers, except on the dashboard's domain: signs of life, signing in, and documents that are the same on every server. */
const publicRoutes = /^\/(healthz$|openapi\.json$|login(\/|$)|assets\/|docs\/)/
/** The path of these routes names no application, so their handlers check the owner of what they return. */
const selective = ["/", "/v1/apps", "/v1/events", "/v1/logs", "/v1/evidence/:hash", "/e/:hash"]

/** On a private server and on the dashboard's domain, rejects anonymous requests and users without the role `look`. */
export function guardReading(request: FastifyRequest, parts: ApiParts): void {
  const { url } = request.routeOptions
  if (url === undefined || publicRoutes.test(url)) return
  const isPrivate =
    request.onDomain !== undefined ||
    parts.users?.isPrivate() ||
    parts.exposure?.requiresSignIn(request.headers, request.raw.httpVersion)
  if (!isPrivate) return
  authorise(request, parts, false)
  if (selective.includes(url)) return
  permit(request, parts, "look", (request.params as { readonly app?: string }).app)
}

/** Whether the caller may see an application, or the whole server if none is given. */
export const maySee = ({ person }: FastifyRequest, parts: ApiParts, app?: string): boolean =>
  person === undefined || hasRole(parts, person, "look", app)
