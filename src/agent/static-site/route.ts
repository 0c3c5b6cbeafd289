import { extname } from "node:path"
import { decodePath } from "./base-path.ts"
import type { FolderLinks, Manifest, SiteFile } from "./manifest.ts"

export type Route =
  | { readonly status: 200 | 404; readonly file?: SiteFile | undefined }
  | { readonly status: 301; readonly location: string }
  | { readonly status: 400 }

const maxDepth = 64
const asset =
  /\.(m?js|css|map|json|wasm|png|jpe?g|gif|svg|webp|avif|ico|woff2?|[ot]tf|mp[34]|webm|pdf|zip|txt|xml|ya?ml)$/i

/**
 * Chooses the response to a request. `fallback` is the page for client-side routes. The site is served below `base`
 * and at the root, because a proxy in front may remove the prefix.
 */
export function route(
  files: Manifest,
  fallback: SiteFile | undefined,
  url: string,
  accept: string,
  links: FolderLinks = {},
  base = "",
): Route {
  const [encoded = ""] = url.split("?", 1)
  const path = decodePath(encoded)
  if (!path?.startsWith("/")) return { status: 400 }
  const find = (wanted: string): SiteFile | undefined =>
    fileAt(files, links, wanted) ??
    (base && wanted.startsWith(`${base}/`) ? fileAt(files, links, wanted.slice(base.length)) : undefined)
  const file = path.endsWith("/")
    ? (find(`${path}index.html`) ?? find(`${path.slice(0, -1)}.html`))
    : (find(path) ?? find(`${path}.html`))
  if (file) return { status: 200, file }
  if (path === "/healthz") return { status: 200 }
  if (find(`${path}/index.html`)) return { status: 301, location: `${encoded}/${url.slice(encoded.length)}` }
  // A route such as /users/j.doe has a dot too, but only a navigation requests it as HTML.
  const isPage = extname(path) === "" || (accept.includes("text/html") && !asset.test(path))
  return fallback && isPage && !path.includes("/.")
    ? { status: 200, file: fallback }
    : { status: 404, file: files["/404.html"] }
}

/** Without a setting, a site that has no 404.html is treated as a single-page application. */
export function fallbackOf(
  files: Manifest,
  setting: string | undefined,
  links: FolderLinks = {},
): SiteFile | undefined {
  if (setting === "none") return undefined
  if (setting === undefined) return files["/404.html"] ? undefined : files["/index.html"]
  const file = fileAt(files, links, `/${setting}`)
  if (!file)
    throw new Error(
      `static.fallback: the site has no file "${setting}"; set it to an existing page or to none`,
    )
  return file
}

/** A later release may point a link elsewhere, so a file behind one is never immutable. */
function fileAt(files: Manifest, links: FolderLinks, path: string): SiteFile | undefined {
  if (files[path]) return files[path]
  // Resolving takes quadratic time in the number of segments, and clients choose the path.
  const segments = path.split("/", maxDepth + 2).slice(1)
  if (segments.length > maxDepth) return undefined
  const name = segments.pop()
  const folder = segments.reduce(
    (parent, segment) => links[`${parent}/${segment}`] ?? `${parent}/${segment}`,
    "",
  )
  const file = files[`${folder}/${name}`]
  return file && { ...file, immutable: false }
}
