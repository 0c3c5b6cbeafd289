import swagger from "@fastify/swagger"
import type { TypeBoxTypeProvider } from "@fastify/type-provider-typebox"
import Fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from "fastify"
import type { TSchema } from "typebox"
import { maxima } from "../core/model/maxima.ts"
import { StoreFull } from "../ports/store-full.ts"
import { authorise, permit, sameOrigin } from "./access.ts"
import { check } from "./check.ts"
import { tokenFor } from "./contract/operation.ts"
import { reads } from "./contract/reads.ts"
import type { Problem } from "./contract/views.ts"
import { guardDomain } from "./domain-guard.ts"
import { listsOf } from "./lists.ts"
import { ApiError, type ApiParts } from "./parts.ts"
import { guardReading } from "./private-reading.ts"
import { type ProblemCode, problems, problemUrl } from "./problems.ts"
import { commandRoutes } from "./routes/commands.ts"
import { comparisonRoutes } from "./routes/comparisons.ts"
import { errorsRoute } from "./routes/errors.ts"
import { eventRoutes } from "./routes/events.ts"
import { explorationRoutes } from "./routes/exploration.ts"
import { formRoute } from "./routes/forms.ts"
import { killSwitchRoutes } from "./routes/kill-switch.ts"
import { loginRoutes, showLogin } from "./routes/login.ts"
import { measurementRoute } from "./routes/measurements.ts"
import { metricsCheckRoute } from "./routes/metrics-check.ts"
import { mineMetricsRoute } from "./routes/mine-metrics.ts"
import { pageRoutes } from "./routes/pages.ts"
import { protectionCheckRoute } from "./routes/protection-check.ts"
import { pushedImageRoute } from "./routes/pushed-images.ts"
import { readRoutes } from "./routes/reads.ts"
import { recordRoute } from "./routes/record.ts"
import { replayRoute } from "./routes/replay.ts"
import { routeOf } from "./routes/route.ts"
import { runSessionRoute } from "./routes/run-session.ts"
import { serverRoutes } from "./routes/servers.ts"
import { showPage } from "./show-page.ts"

export async function createApi(parts: ApiParts): Promise<FastifyInstance> {
  const api = Fastify({
    bodyLimit: maxima.requestBytes,
    trustProxy: false,
    forceCloseConnections: true,
    // Fastify reports malformed addresses here, without calling any hook.
    frameworkErrors: (error, request, reply) => {
      guarded(reply)
      sendError(parts, error, request, reply)
    },
  }).withTypeProvider<TypeBoxTypeProvider>()
  // A body parsed as text would only be reported as not being an object.
  api.removeContentTypeParser("text/plain")
  api.setErrorHandler((error: Error & { statusCode?: number }, request, reply) =>
    sendError(parts, error, request, reply),
  )
  api.setNotFoundHandler((request, reply) =>
    problem(parts, request, reply, 404, "not-found", `${request.url.slice(0, 200)} was not found`),
  )
  api.addContentTypeParser(
    "application/x-www-form-urlencoded",
    { parseAs: "string" },
    (_request, body, done) => done(null, Object.fromEntries(new URLSearchParams(String(body)))),
  )
  // Clients treat a 404 as final, so requests wait until stored data is loaded.
  api.addHook("onRequest", async () => {
    await parts.ready
  })
  // Routes, roles and keys see only an application's identifier, whichever of its names the request uses.
  api.addHook("onRequest", async ({ params, query }) => {
    for (const given of [params, query] as ({ app?: unknown } | undefined)[])
      if (typeof given?.app === "string") given.app = parts.engine.names.identify(given.app)
  })
  api.decorateRequest("onDomain", undefined)
  api.addHook("onRequest", async (request) => guardDomain(request, parts))
  api.addHook("onSend", async (_request, reply) => guarded(reply))
  api.setValidatorCompiler<TSchema>(({ schema, httpPart }) => (value) => {
    if (httpPart !== "body") return { value }
    try {
      return { value: check(schema, value ?? {}) }
    } catch (error) {
      return { error: error as Error }
    }
  })
  api.setSerializerCompiler(() => JSON.stringify)
  api.decorateRequest("person", undefined)
  api.addHook("onRoute", ({ method, url, config }) => {
    if (tokenFor(String(method), config?.token) === "server" && !config?.role)
      throw new Error(`${method} ${url} changes state but declares no required role`)
  })
  // One guard for all routes, so that none can lack it.
  api.addHook("preValidation", async (request) => {
    if (/^(get|head)$/i.test(request.method)) return guardReading(request, parts)
    const needed = tokenFor(request.method, request.routeOptions.config.token)
    if (needed === "none") return
    sameOrigin(request)
    authorise(request, parts, needed === "push")
    const { role } = request.routeOptions.config
    if (role) permit(request, parts, role, (request.params as { readonly app?: string }).app)
    // Some clients send no body with this method.
    if (request.method === "DELETE") request.body ??= request.query
  })
  await api.register(swagger, {
    // Pages have no schema.
    transform: ({ schema = { hide: true }, url }) => ({ schema, url }),
    convertConstToEnum: false,
    openapi: {
      openapi: "3.1.0",
      info: {
        title: "Immunity",
        version: "1",
        description: "Deploys applications and automatically rolls back bad releases.",
      },
      components: { securitySchemes: { token: { type: "http", scheme: "bearer" } } },
    },
  })
  const lists = listsOf(parts)
  readRoutes(api, parts, lists)
  recordRoute(api, parts)
  errorsRoute(api, parts)
  explorationRoutes(api, parts)
  comparisonRoutes(api, parts)
  replayRoute(api, parts)
  commandRoutes(api, parts)
  runSessionRoute(api, parts)
  pushedImageRoute(api, parts)
  serverRoutes(api, parts, lists)
  killSwitchRoutes(api, parts)
  measurementRoute(api, parts)
  metricsCheckRoute(api, parts)
  protectionCheckRoute(api, parts)
  mineMetricsRoute(api, parts)
  eventRoutes(api, parts)
  api.route({ ...routeOf(reads.openapi), handler: async () => api.swagger() })
  pageRoutes(api, parts, lists)
  formRoute(api, parts)
  loginRoutes(api, parts)
  await api.ready()
  return api
}

/** Security headers for every response. */
function guarded(reply: FastifyReply): void {
  reply.header("x-content-type-options", "nosniff")
  // With no-referrer, browsers hide the origin of our own forms too.
  reply.header("referrer-policy", reply.request.onDomain ? "same-origin" : "no-referrer")
  if (reply.request.onDomain) reply.header("cross-origin-resource-policy", "same-origin")
  reply.header("x-frame-options", "DENY")
  reply.header(
    "content-security-policy",
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
  )
}

function sendError(
  parts: ApiParts,
  error: Error & { statusCode?: number },
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply {
  if (error instanceof ApiError)
    return problem(parts, request, reply, error.status, error.code, error.message)
  if (error instanceof StoreFull)
    return problem(parts, request, reply, problems["no-room"].status, "no-room", error.message)
  const status = error.statusCode ?? 500
  if (status >= 500) parts.log.warn({ url: request.url }, error.message)
  return problem(parts, request, reply, status, codeOf(status), detailOf(status, request, error))
}

function detailOf(status: number, { routeOptions }: FastifyRequest, { message }: Error): string {
  if (status >= 500) return "internal error; see the control plane's log"
  if (status !== problems["too-large"].status) return message
  return `the request body exceeds ${routeOptions.bodyLimit} bytes: send a smaller request`
}

/** The problem code for errors that Fastify itself raises. */
function codeOf(status: number): ProblemCode {
  if (status >= 500) return "internal"
  if (status === problems["too-large"].status) return "too-large"
  return status === problems["wrong-type"].status ? "wrong-type" : "bad-request"
}

/** A page for browsers, an RFC 9457 document for all other clients. */
function problem(
  parts: ApiParts,
  request: FastifyRequest,
  reply: FastifyReply,
  status: number,
  code: ProblemCode,
  detail: string,
): FastifyReply {
  const reads = request.headers.accept?.includes("text/html") && !request.url.startsWith("/v1/")
  const isSignedOut = code === "no-token" || (code === "wrong-token" && !request.url.startsWith("/login"))
  if (reads && isSignedOut && request.method === "GET")
    return showLogin(parts, request, reply.code(status), request.url.split("?")[0])
  if (reads && request.routeOptions.url === "/login" && (code === "wrong-token" || code === "too-many-tries"))
    return showLogin(
      parts,
      request,
      reply.code(status),
      (request.body as { to?: string } | undefined)?.to,
      detail,
    )
  if (reads)
    return showPage(parts, request, reply.code(status), "problem", { status, detail, more: problemUrl(code) })
  const body: Problem = {
    type: problemUrl(code),
    title: code.replaceAll("-", " "),
    status,
    detail,
    code,
  }
  return reply.code(status).type("application/problem+json").send(JSON.stringify(body))
}
