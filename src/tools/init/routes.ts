import { isRepeatable } from "../../core/responses/repeatable.ts"
import { union } from "./plan.ts"

const healthRoute =
  /["'`\s](\/(?:[\w-]+\/)*(?:healthz?|health[-_]?check|livez|readyz|alive|heartbeat|ping))\/?["'`]/g
const readRoute = /(?:\.get|\.route|HandleFunc|\.Handle|\.GET|\.Get)\(\s*["'`](?:GET )?(\/[\w./-]*)["'`]/g
/** Where Express, NestJS, Fastify, FastAPI, Flask, Django and Go's routers put a group of routes. */
const mountPoint =
  /(?:\.use\(|\.(?:Group|Route|Mount|basePath)\(|(?:setGlobalPrefix|@Controller|\bpath)\(|(?:prefix|PREFIX|API_V1_STR|\bpath)(?:: str)?\s*[:=])\s*["'`]\/?(\w[\w/-]*?)\/?["'`]/g
const maxRoutes = 60

export const isHealthRoute = (path: string): boolean =>
  /health|heartbeat|\b(read(y|yz|iness)|a?live(z|ness)?|ping)\b|^\/up\/?$/.test(path)

const pathsIn = (source: string, pattern: RegExp): readonly string[] =>
  union([...source.matchAll(pattern)].map(([, path = ""]) => path))

/** A health check repeats its request for ever, so it must not be one that acts on something. */
export const isHarmless = (path: string): boolean =>
  isHealthRoute(path) ||
  (isRepeatable(path) && !/seed|init|drop|sync|import|refresh|scrape|generate|test/i.test(path))

/** In Next.js, SvelteKit and Nuxt, a file's place is its route. One with a parameter is left out. */
function routeOfFile(file: string): readonly string[] {
  const match =
    /(?:^|\/)(?:app|routes)((?:\/[\w()-]+)+)\/(?:page|route|\+page|\+server)\.\w+$/.exec(file) ??
    /(?:^|\/)(?:pages|server)(\/api(?:\/[\w-]+)+?)(?:\/index)?(?:\.get)?\.[jt]s$/.exec(file)
  return match?.[1] === undefined ? [] : [match[1].replaceAll(/\/\([\w-]+\)/g, "") || "/"]
}

/** Paths that the code may serve: its routes, alone and below each prefix. Only a request can tell which exist. */
export function routesOf(source: string, files: readonly string[]): readonly string[] {
  const routes = union(pathsIn(source, healthRoute), pathsIn(source, readRoute))
  const mounts = pathsIn(source, mountPoint).map((mount) => `/${mount}`)
  const bases = union(
    mounts.filter((mount) => /^\/(api|v\d|api\/v\d)$/.test(mount)),
    source.includes("/api") ? ["/api"] : [],
  )
  const prefixes = union(bases, bases.includes("/api") && bases.includes("/v1") ? ["/api/v1"] : [])
  const all = union(
    files.flatMap(routeOfFile),
    routes,
    mounts,
    prefixes.flatMap((prefix) => ["/health", ...mounts, ...routes].map((path) => `${prefix}${path}`)),
    mounts.flatMap((mount) => routes.map((route) => `${mount}${route}`)),
  ).filter(isHarmless)
  return [...all.filter(isHealthRoute).slice(0, 10), ...all.filter((path) => !isHealthRoute(path))].slice(
    0,
    maxRoutes,
  )
}

/** The path for health checks: the program's own health route, else its first public one. */
export function healthPath(source: string): string {
  const own = pathsIn(source, healthRoute)
  if (/\bget "up" => "rails\/health#show"/.test(source)) return "/up"
  if (own.includes("/healthz")) return "/healthz"
  if (own[0] !== undefined) return own[0]
  const routes = pathsIn(source, readRoute).filter(isHarmless)
  return routes.includes("/") ? "/" : (routes[0] ?? "/")
}
