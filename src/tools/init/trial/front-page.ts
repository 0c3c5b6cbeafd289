// Loads the front page with its scripts and styles, as the router would for a visitor of production.
import { Parser } from "htmlparser2"
import { get, type Response } from "../../../preflight/throwaway/runner/get.ts"
import { union } from "../plan.ts"
import { namesLocalhost } from "../variables/own-address.ts"
import { type DevelopmentSign, developmentSignIn } from "./development-mode.ts"

/** For HTTP's basic authentication. */
export type Login = { readonly username: string; readonly password: string }

export type FrontPage = {
  /** After the redirects within the site. */
  readonly url: string
  /** 0: there was no response. */
  readonly status: number
  /** The target of a redirect that was not followed. */
  readonly location: string | undefined
  readonly isHtml: boolean
  readonly hasScripts: boolean
  readonly asksForLogin: boolean
  /** A web server shows its own page, or a list of files. */
  readonly isPlaceholder: boolean
  readonly development: DevelopmentSign | undefined
  /** Its scripts and styles, without those of other sites. */
  readonly assets: readonly { readonly url: string; readonly problem: string | undefined }[]
}

const [maxRedirects, maxAssets] = [6, 30]
const placeholderTitle =
  /<title>\s*(Welcome to nginx|Caddy works|Index of \/|Apache2? .{0,20}Default Page|The install worked)/i

/** `address` speaks plain HTTP, whatever the scheme of `origin`. */
export async function loadFrontPage(address: string, origin: string, login?: Login): Promise<FrontPage> {
  const site = new URL(origin)
  const isOwn = ({ hostname, port }: URL): boolean =>
    `.${hostname}`.endsWith(`.${site.hostname}`) && (port === site.port || port === "")
  const cookies = new Set<string>()
  const load = async (start: URL, accept: string): Promise<Response & { url: URL; location?: string }> => {
    for (let [url, hops] = [start, 0]; ; hops++) {
      const response = await get(address, url.pathname + url.search, {
        ...{ host: url.host, accept, "user-agent": "Mozilla/5.0 (compatible; immunity-trial)" },
        ...{ "x-forwarded-for": "127.0.0.1", "x-forwarded-host": url.host },
        "x-forwarded-proto": site.protocol.slice(0, -1),
        ...(cookies.size > 0 && { cookie: [...cookies].join("; ") }),
        ...(login && {
          authorization: `Basic ${Buffer.from(`${login.username}:${login.password}`).toString("base64")}`,
        }),
      })
      for (const cookie of [response.headers["set-cookie"] ?? []].flat())
        cookies.add(cookie.replace(/;.*/s, ""))
      const { location } = response.headers
      const next = typeof location === "string" && response.status >= 300 ? URL.parse(location, url) : null
      if (!next) return { ...response, url }
      if (!isOwn(next) || hops === maxRedirects) return { ...response, url, location: next.href }
      // The router sends a visitor from HTTP to HTTPS.
      url = Object.assign(next, { protocol: site.protocol })
    }
  }
  const page = await load(site, "text/html,*/*")
  const { url, status, location, headers, body } = page
  const isHtml = /html/.test(String(headers["content-type"] ?? "html")) && /<\w/.test(body)
  const assets: FrontPage["assets"][number][] = []
  const referenced = status === 200 && isHtml ? referencesIn(body, url).assets : []
  for (const asset of referenced.slice(0, maxAssets).map((href) => new URL(href))) {
    if (!isOwn(asset) && !namesLocalhost(asset.hostname)) continue
    const problem = !isOwn(asset)
      ? "is on localhost"
      : asset.protocol !== site.protocol
        ? "uses HTTP, which a browser refuses on an HTTPS page"
        : assetProblem(await load(asset, "*/*"))
    assets.push({ url: asset.href.replace(site.origin, "").replace(/\?.*/, ""), problem })
  }
  return {
    ...{ url: url.href, status, location, isHtml, assets },
    hasScripts: isHtml && /<script\b/i.test(body),
    asksForLogin: status === 401 && /^(basic|digest)/i.test(String(headers["www-authenticate"])),
    isPlaceholder: placeholderTitle.test(body),
    development: developmentSignIn(headers, body),
  }
}

/** A limit on requests says nothing about the file. */
const assetProblem = ({ status, body }: Response): string | undefined =>
  status === 0
    ? "does not respond"
    : status >= 400 && status !== 429
      ? `returns HTTP ${status}`
      : /^\s*<(!doctype|html)/i.test(body)
        ? "returns a page instead"
        : undefined

/** The addresses of a page's scripts and styles, and of its links. */
export function referencesIn(
  html: string,
  page: URL,
): Readonly<Record<"assets" | "links", readonly string[]>> {
  const [assets, links] = [[] as string[], [] as string[]]
  let base: URL | null = null
  const onopentag = (
    tag: string,
    { href, src, rel = "", nomodule }: Readonly<Record<string, string>>,
  ): void => {
    if (tag === "base") base ??= URL.parse(href ?? "", page)
    else if (tag === "script" && src && nomodule === undefined) assets.push(src)
    else if (tag === "link" && href && /^(stylesheet|modulepreload)$/i.test(rel)) assets.push(href)
    else if (tag === "a" && href && !href.includes("#")) links.push(href)
  }
  new Parser({ onopentag }).end(html)
  const resolved = (all: readonly string[]): readonly string[] =>
    union(
      all
        .flatMap((link) => URL.parse(link, base ?? page)?.href ?? [])
        .filter((link) => link.startsWith("http")),
    )
  return { assets: resolved(assets), links: resolved(links) }
}

/** An API may have none. */
export const lacksFrontPage = ({ status, asksForLogin }: FrontPage): boolean =>
  [401, 403, 404, 405].includes(status) && !asksForLogin

/** Why a visitor would not get a working page, as a clause. `lacksFrontPage` is for the owner to judge. */
export function frontPageProblem(front: FrontPage): string | undefined {
  const { url, status, location, assets, isPlaceholder } = front
  if (status === 0) return `${url} does not respond`
  if (location !== undefined) {
    const { hostname } = new URL(location)
    if (hostname === new URL(url).hostname && new URL(location).port === new URL(url).port)
      return `${url} redirects to itself, probably because the application takes HTTPS for HTTP`
    return namesLocalhost(hostname) || !hostname.includes(".") || hostname === new URL(url).hostname
      ? `${url} redirects to ${location}, which no visitor can reach`
      : undefined
  }
  if (status >= 400 && status !== 429 && !lacksFrontPage(front) && !front.asksForLogin)
    return `${url} returns HTTP ${status}`
  if (isPlaceholder) return `${url} shows the web server's own page instead of the application`
  const broken = assets.filter(({ problem }) => problem !== undefined)
  return (
    broken[0] &&
    `its front page needs ${broken[0].url}, which ${broken[0].problem}${broken.length > 1 ? `, and ${broken.length - 1} more such ${broken.length > 2 ? "files" : "file"}` : ""}`
  )
}
