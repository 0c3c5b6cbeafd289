import { readFileSync } from "node:fs"
import { api } from "./api.js"
import { pages } from "./pages.js"
import { asset, refusal } from "./responses.js"

const bundle = readFileSync(new URL("client.js", import.meta.url), "utf8")
const vendor = `/* vendor ${"function t(e){return e&&e.__esModule?e:{default:e}} ".repeat(120)}*/\n`

const routes = {
  ...pages,
  ...api,
  "GET /assets/app.js": () => ({
    ...asset("script", "text/javascript", vendor + bundle),
    encodings: ["gzip"],
  }),
  "GET /assets/app.css": () => asset("style", "text/css", ".card{display:grid;gap:1rem}\n".repeat(80)),
  "GET /robots.txt": () => ({ kind: "text", body: "User-agent: *\nDisallow: /admin/\n" }),
}

/** The unpatched response. It depends only on `q`, so a second call shows what a patch changed. */
export function route(q) {
  const [, locale, rest] = /^(?:\/(en|de)(?=\/))?(.*)$/.exec(q.path)
  const template = rest
    .replace(/\/\d+(?=\/|$)/, "/:id")
    .replace(/^\/assets\/app-\w+/, "/assets/app")
    .replace(/^\/[a-z-]+\/manage\//, "/:tenant/manage/")
    .replace(/^\/trpc\/.*/, "/trpc")
  const name = `${q.method} ${locale ? "/en" : ""}${template}`
  const random = randomFrom(q.seed)
  const context = { ...q, locale: locale ?? "en", id: Number(/\/(\d+)/.exec(rest)?.[1] ?? 0), random }
  // Every release has some background failures.
  const found =
    random() < 0.001
      ? { ...refusal(503, "unavailable"), log: "Error: the connection to the database was reset" }
      : { route: name, ...(routes[name]?.(context) ?? { status: 404, kind: "text", body: "Not found" }) }
  return {
    route: "",
    status: 200,
    body: "",
    cookies: [],
    encodings: [],
    ...found,
    headers: {
      "content-type": "text/plain",
      "strict-transport-security": "max-age=31536000; includeSubDomains",
      "x-content-type-options": "nosniff",
      "x-request-id": q.seed.toString(36).slice(2),
      ...(found.encodings?.length > 0 && { vary: "Accept-Encoding" }),
      ...found.headers,
    },
  }
}

function randomFrom(seed) {
  let state = 1 + Math.floor(seed * 2147483646)
  return () => {
    state = (state * 48271) % 2147483647
    return state / 2147483647
  }
}
