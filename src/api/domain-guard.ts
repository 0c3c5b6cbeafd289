import type { FastifyRequest } from "fastify"
import { authorise } from "./access.ts"
import { ApiError, type ApiParts } from "./parts.ts"

declare module "fastify" {
  interface FastifyRequest {
    /** Present for a request that the router forwarded from the dashboard's domain. */
    onDomain?: { readonly origin: string; readonly client: string } | undefined
  }
}

const signInRoutes = ["/login", "/login/provider", "/login/back"]
const signInAssets = ["style.css", "local-times.js"]

/**
 * Marks a request from the dashboard's domain, and rejects it before its body is read unless it has credentials,
 * signs in, or is a webhook whose signature its route checks.
 */
export function guardDomain(request: FastifyRequest, parts: ApiParts): void {
  const { via = "", host = "", "x-forwarded-for": hops = "", "x-forwarded-proto": scheme } = request.headers
  // The router appends itself and the client's address to whatever the client sent, and replaces the scheme.
  if (!via.endsWith(" immunity") || !parts.domain?.isRouted()) return
  const url = URL.parse(`https://${host}`)
  request.onDomain = { origin: url?.origin ?? "", client: String(hops).split(",").at(-1)?.trim() ?? "" }
  if (!url || url.hostname.replace(/\.$/, "") !== parts.domain.name())
    throw new ApiError("not-found", "the dashboard is not served under this name")
  if (scheme !== "https")
    throw new ApiError(
      "not-allowed",
      "the dashboard requires HTTPS, which this name does not have yet; for the cause, run on the server: immunity doctor",
    )
  if (!isOpen(request, parts)) authorise(request, parts, request.routeOptions.config.token === "push")
}

function isOpen({ routeOptions: { url = "" }, params }: FastifyRequest, { gitHostOf }: ApiParts): boolean {
  const { app = "", name = "" } = (params ?? {}) as { readonly app?: string; readonly name?: string }
  if (url === "/assets/:name") return signInAssets.includes(name)
  if (url === "/webhooks/:app") return gitHostOf?.(app) !== undefined
  return url === "/webhooks/:app/images" || signInRoutes.includes(url)
}
