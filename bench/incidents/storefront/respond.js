import { patchHelpers } from "./patch-helpers.js"
import { route } from "./routes.js"

/** Serves a request with the patch `change`. `x-changed` says whether the patch altered the response. */
export function respond(request, change) {
  const seed = Math.random()
  const parse = () => parseRequest(request, seed, change.release)
  const usual = serialize(route(parse()))
  let result = usual
  if (change.after) {
    const q = parse()
    change.before(q, patchHelpers(q))
    const r = route(q)
    change.after(r, q, patchHelpers(q, r))
    result = serialize(r)
  }
  const isChanged = ["status", "body", "headers"].some((key) => !isSame(result[key], usual[key]))
  Object.assign(result.headers, {
    "x-release": change.release,
    "x-changed": String(isChanged),
    "x-ms": String(Math.round(4 + 8 * Math.random())),
  })
  return result
}

const isSame = (a, b) => a === b || JSON.stringify(a) === JSON.stringify(b)

function parseRequest({ method, url, headers, body }, seed, release) {
  const [path, query] = url.split("?")
  const cookies = Object.fromEntries((headers.cookie ?? "").split("; ").map((pair) => pair.split("=")))
  return {
    method,
    path,
    query: new URLSearchParams(query),
    headers,
    cookies,
    body: headers["content-type"]?.includes("json")
      ? JSON.parse(body)
      : Object.fromEntries(new URLSearchParams(body)),
    user: cookies.session,
    hasToken: headers.authorization === "Bearer partner-token",
    seed,
    release,
  }
}

const serialize = ({ status, headers, cookies, data, body, encodings, log }) => ({
  status,
  headers: { ...headers, ...(cookies.length > 0 && { "set-cookie": cookies }) },
  body: data === undefined ? body : JSON.stringify(data),
  encodings,
  log,
})
