import { fileWords } from "../../core/model/word-lists.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import { pathOf } from "./assets.ts"

/** Segments of plain names and the brackets of dynamic routes: nothing that a server could read as another path. */
const plainPath = /^(?:\/(?!\.\.?(?:\/|$))(?:[\w.~@$+()[\]-]|%(?:5[BD]|40))+)+$/i
const frameworkFolder = /\/(?:_next\/static|_nuxt|_astro|_app\/immutable)\//
const buildFolder = /\/(?:assets|static|build|dist|packs)(?:\/(?:media|img|images|fonts))?\/[^/]+$/

const code = new RegExp(`${fileWords.code.pattern.source}|${fileWords.binary.pattern.source}`)
/** These may also be users' files, so they count only in a build's own folder. */
const media = new RegExp(`${fileWords.image.pattern.source}|\\.json$`)

/** Hexadecimal as from webpack, eight characters as from Vite and esbuild, or base 36 as from ASP.NET. */
const hashes: readonly RegExp[] = [
  /[/.-](?=[a-f]*\d)[\da-f]{8,}\./,
  /[.-](?![A-Z]?[a-z_-]+\.)[\w-]{8}\./,
  /\.(?=[a-z]*\d)[\da-z]{10}\./,
]
/** A few of Vite's hashes have no digit or capital, and look like a word. */
const viteChunk = /\/assets\/[^/]+-[\w-]{8}\.(?:js|css)$/

/**
 * Whether the request names a file that a bundler wrote under a fingerprinted name. Only the path counts, never
 * a header, and a doubtful name does not: such a file is served to anyone, from any reachable release.
 */
export function namesBuildOutput(request: RequestHead): boolean {
  const path = pathOf(request)
  const isCode = code.test(path)
  if (!(isCode || media.test(path)) || !plainPath.test(path)) return false
  if (frameworkFolder.test(path) || viteChunk.test(path)) return true
  const name = path.slice(path.lastIndexOf("/"))
  return (isCode || buildFolder.test(path)) && hashes.some((hash) => hash.test(name))
}

const typesByExtension: readonly (readonly [RegExp, RegExp])[] = [
  [/\.[cm]?js$/, /(?:java|ecma)script/i],
  [/\.css$/, /^text\/css/i],
  [/\.json$/, /json/i],
  [media, /^image\//i],
  [code, /font|wasm|octet-stream/i],
]

/** Whether the response is that file, unlike the output of a handler that accepts any path. */
export function isBuildOutput(request: RequestHead, { status, headers }: ResponseHead): boolean {
  if ((status !== 200 && status !== 206 && status !== 304) || !namesBuildOutput(request)) return false
  const path = pathOf(request)
  const [, type] = typesByExtension.find(([extension]) => extension.test(path)) ?? []
  return status === 304 || type?.test(headerValue(headers, "content-type") ?? "") === true
}
