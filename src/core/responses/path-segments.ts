// The kinds of path segments from which templates are made.
import { assetExtensions, fileWords, segmentWords } from "../model/word-lists.ts"

/** `v2`, `v1.1`, `v1beta1` or `2.0`. */
export const version = /^(?:v\d{1,2}(?:\.\d{1,2})?(?:(?:alpha|beta)\d?)?|\d\.\d)$/

const { prefix: prefixes, people, oneTime, siteRoute: siteRoutes, action: actions, language } = segmentWords

export const prefix: RegExp = new RegExp(`${prefixes.pattern.source}|^:(?:locale|tenant)$|${version.source}`)

export const sensitive: RegExp = new RegExp(`${people.pattern.source}|${oneTime.pattern.source}`, "i")

export const siteRoute: RegExp = siteRoutes.pattern

/** The words that are fixed wherever they appear. */
export const action: RegExp = new RegExp(`^$|${actions.pattern.source}|${siteRoute.source}`, "i")

/** Up to three words in kebab, snake or camel case. Slugs, hashes and tokens look different. */
export const words =
  /^(?:[._]?[A-Za-z][a-z]{0,15}(?:[-_][a-z]{1,15}|[A-Z][a-z]{1,15}){0,2}|v\d{1,2}|oauth2|2fa|)$/

/** Random letters that pass for words: a short start without a vowel before a capital, or a run of consonants. */
export const code = /^(?=[A-Za-z]{5,8}$)(?:[A-Z]|[^aeiouyAEIOUY]+)[A-Z]|[b-df-hj-np-tv-xz]{7}/

/** A tRPC procedure, such as `post.byId`. */
export const procedure = /^[A-Za-z][A-Za-z_]{0,39}\d?(?:\.[A-Za-z][A-Za-z_]{0,39}\d?){0,4}$/

export const page: RegExp = fileWords.page.pattern

export const file: RegExp = new RegExp(`\\.(${[...assetExtensions, ...fileWords.document.words].join("|")})$`)

/** The template of files that pages load by themselves. */
export const staticFile: RegExp = new RegExp(`^\\*\\.(?:${assetExtensions.join("|")})$`)

/** `en`, `pt-BR`, `en_gb`, `zh-Hans` or `es-419`. */
export const isLocale = (segment: string): boolean => language.pattern.test(segment)
