import { database } from "./database.js"
import { errorPage, exception, json, page, redirect } from "./responses.js"
import { routes } from "./routes.js"

const securityHeaders = {
  "content-security-policy": "default-src 'self'; frame-ancestors 'none'",
  "strict-transport-security": "max-age=31536000",
  "x-content-type-options": "nosniff",
  "referrer-policy": "same-origin",
}

/** Applies the patches around the routes. `x-changed` says whether a bad one edited the request or the response. */
export function respond(request, patches) {
  const q = read(request)
  const helpers = {
    chance: (share) => Math.random() < share,
    errorPage,
    exception,
    json,
    page,
    redirect,
    database,
  }
  const snapshot = (value) => patches.some(({ isBad }) => isBad) && JSON.stringify(value)
  const asked = snapshot(q)
  let early
  for (const { before } of patches) early ??= before(q, helpers)
  const isEdited = (asked !== false && early !== undefined) || snapshot(q) !== asked

  const r = { ms: 12, ...(early ?? route(q)) }
  r.ms *= 0.6 + Math.random() + (Math.random() < 0.02 ? 5 * Math.random() : 0)
  r.headers = { ...securityHeaders, "cache-control": "private, no-store", ...r.headers }
  const usual = snapshot(r)
  const swap = (from, to) => {
    r.body = r.body.replaceAll(from, to)
  }
  for (const { after } of patches) after(r, q, { ...helpers, swap })
  r.headers["x-changed"] = isEdited || snapshot(r) !== usual
  return r
}

function read({ method, url, headers, body }) {
  const [path, query] = url.split("?")
  const isForm = headers["content-type"] === "application/x-www-form-urlencoded"
  return {
    method,
    path,
    route: `${method} ${path.replace(/\/\d+/, "/:id")}`,
    id: Number(/\/(\d+)/.exec(path)?.[1]),
    query: Object.fromEntries(new URLSearchParams(query)),
    headers,
    cookies: Object.fromEntries(headers.cookie?.split("; ").map((pair) => pair.split("=")) ?? []),
    form: isForm ? Object.fromEntries(new URLSearchParams(body)) : undefined,
    body,
    // Sessions that were signed with another key are invalid.
    sessionKey: 1,
    // A release serves only its own build of the script.
    script: "/assets/app-5f3a9c01.js",
  }
}

function route(q) {
  const {
    handle,
    isPublic,
    needs = "postgres",
  } = routes[q.path === q.script ? "GET /assets/app.js" : q.route] ?? {}
  if (!handle) return errorPage(q, 404, "Page not found")
  // Every release has some background failures.
  if (needs && Math.random() < 0.001)
    return { ...errorPage(q, 503, "Please try again"), log: `Error: connection ${Date.now()} was reset` }
  if (needs && (database.failing.has("postgres") || database.failing.has(needs)))
    return exception(
      q,
      `Error: connect ECONNREFUSED ${database.failing.has(needs) ? needs : "postgres"}.internal`,
    )
  if (isPublic) return handle(q)

  const session = database.sessions.get(q.cookies.session)
  if (session?.key !== q.sessionKey || session.expiresAt < Date.now())
    return q.path.startsWith("/api/") ? json({ error: "Not signed in" }, 401) : redirect("/login", 302)
  q.session = session
  if (q.method === "POST" && (q.form?.csrf ?? q.headers["x-csrf-token"]) !== session.csrf)
    return errorPage(q, 403, "The form has expired")
  if (q.id && !database.tickets.has(q.id)) return errorPage(q, 404, "This ticket was deleted")
  return handle(q, database.tickets.get(q.id))
}
