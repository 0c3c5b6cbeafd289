import { request } from "undici"
import { isHealthRoute } from "../listening.ts"
import type { Page, Site } from "./observation.ts"

const requestTimeoutMs = 30_000
const maxRedirects = 5
const maxAssets = 4
const maxBodyBytes = 1024 ** 2

type Response = { readonly status: number; readonly location: string | undefined; readonly body: string }

const passes = (status: number): boolean => status >= 200 && status < 400
const isRejection = (status: number): boolean => [400, 403, 421].includes(status)

/** Loads the first page as a browser behind the router would. */
export async function loadFirstPage(
  address: string,
): Promise<Omit<Site, "health"> & { readonly errorText: string }> {
  const first = await get(address, "/")
  const host = isRejection(first.status) ? "localhost" : address
  const origin = `http://${host}`
  let url = new URL(origin)
  let response = await browse(address, url)
  for (let hops = 0; response.location !== undefined && hops < maxRedirects; hops++) {
    const next = URL.parse(response.location, url)
    if (next?.origin !== origin) break
    url = next
    response = await browse(address, url)
  }
  const pages: Page[] = [{ path: url.pathname, status: response.status }]
  for (const asset of response.status === 200 ? assetsOf(response.body, url) : [])
    pages.push({ path: asset.pathname, status: (await browse(address, asset)).status })
  return {
    pages,
    errorText: response.status >= 500 ? textOf(response.body) : "",
    redirectsToHttps: response.location?.startsWith(`https://${url.hostname}`) ?? false,
    rejectsOtherHosts:
      !isRejection(response.status) &&
      isRejection((await browse(address, new URL("http://trial.example/"))).status),
  }
}

/** The first path that passes a health check. A site that serves every path gets `/`, which will stay valid. */
export async function findHealthCheck(address: string, paths: readonly string[]): Promise<Site["health"]> {
  for (const host of [undefined, "localhost"]) {
    const statusOf = async (path: string): Promise<number> =>
      (await get(address, path, host ? { host } : {})).status
    const unknown = await statusOf("/immunity-trial-unknown")
    const [preferred = "/"] = paths
    if (preferred !== "/" && passes(await statusOf(preferred))) return { path: preferred, host }
    for (const path of passes(unknown)
      ? ["/"]
      : [...paths.filter((other) => other !== preferred || other === "/")].sort(rootAfterHealthRoutes))
      if (passes(await statusOf(path))) return { path, host }
    if (!isRejection(unknown)) break
  }
  return undefined
}

const rank = (path: string): number => (isHealthRoute(path) ? 0 : path === "/" ? 1 : 2)
const rootAfterHealthRoutes = (a: string, b: string): number => rank(a) - rank(b)

/** Some applications show the cause of an error only on the page. */
const textOf = (html: string): string =>
  html
    .slice(0, 20_000)
    .replaceAll(/<(style|script)\b[\s\S]*?<\/\1>|<[^<>]*>/g, " ")
    .replaceAll(/\s+/g, " ")
    .trim()
    .slice(0, 300)

function assetsOf(html: string, page: URL): readonly URL[] {
  const links = html.matchAll(/\b(?:src|href)=["']([^"'<>]{1,500}?\.(?:m?js|css)(?:\?[^"'<>]{0,200})?)["']/g)
  const base = URL.parse(/<base href=["']([^"']*)/.exec(html)?.[1] ?? "", page) ?? page
  return [...links]
    .flatMap(([, link = ""]) => URL.parse(link, base) ?? [])
    .filter(({ origin }) => origin === page.origin)
    .slice(0, maxAssets)
}

const browse = (address: string, url: URL): Promise<Response> =>
  get(address, url.pathname + url.search, {
    host: url.host,
    accept: "text/html,*/*",
    "x-forwarded-for": "127.0.0.1",
    "x-forwarded-host": url.host,
    "x-forwarded-proto": "http",
  })

export async function get(
  address: string,
  path: string,
  headers: Readonly<Record<string, string>> = {},
  timeoutMs: number = requestTimeoutMs,
): Promise<Response> {
  try {
    const signal = AbortSignal.timeout(timeoutMs)
    const response = await request(`http://${address}${path}`, {
      headers: { "user-agent": "immunity-probe", ...headers },
      signal,
      reset: true,
    })
    let body = ""
    for await (const chunk of response.body) {
      body += String(chunk)
      if (body.length > maxBodyBytes) break
    }
    const [location] = [response.headers.location ?? []].flat()
    return { status: response.statusCode, location, body }
  } catch {
    return { status: 0, location: undefined, body: "" }
  }
}
