// The kinds of path segments from which templates are made.

/** `v2`, `v1.1`, `v1beta1` or `2.0`. */
export const version = /^(?:v\d{1,2}(?:\.\d{1,2})?(?:(?:alpha|beta)\d?)?|\d\.\d)$/

export const prefix: RegExp = new RegExp(`^(?:api|rest|rpc|trpc|admin|:locale|:tenant)$|${version.source}`)

export const sensitive =
  /^(u|people|staff|(user|profile|member|author|customer|patient|employee|org|team|tenant|key|secret|share)s?|(account|person|contact|client|owner|student|teacher|doctor|candidate|speaker|friend|follower)s)$|token|reset|invit|verif|confirm|unsubscribe|activat/i

/** Routes that most sites have. Several of them below one segment show that it is a base path. */
export const siteRoute =
  /^(register|(log|sign)[-_]?(in|out|up)|cart|basket|checkout|orders|payment|billing|account|dashboard|pricing|about|contact|help|faq|privacy|terms)$/i

/** The words that are fixed wherever they appear. */
export const action: RegExp = new RegExp(
  `^(|me|new|edit|list|search|settings|password)$|${siteRoute.source}`,
  "i",
)

/** Up to three words in kebab, snake or camel case. Slugs, hashes and tokens look different. */
export const words =
  /^(?:[._]?[A-Za-z][a-z]{0,15}(?:[-_][a-z]{1,15}|[A-Z][a-z]{1,15}){0,2}|v\d{1,2}|oauth2|2fa|)$/

/** Random letters that pass for words: a short start without a vowel before a capital, or a run of consonants. */
export const code = /^(?=[A-Za-z]{5,8}$)(?:[A-Z]|[^aeiouyAEIOUY]+)[A-Z]|[b-df-hj-np-tv-xz]{7}/

/** A tRPC procedure, such as `post.byId`. */
export const procedure = /^[A-Za-z][A-Za-z_]{0,39}\d?(?:\.[A-Za-z][A-Za-z_]{0,39}\d?){0,4}$/

export const page = /\.(?:html?|php|aspx?|jsp|json|xml|txt)$/

export const file =
  /\.(m?js|css|map|wasm|png|jpe?g|gif|svg|webp|avif|ico|woff2?|[ot]tf|mp[34]|webm|pdf|zip|gz|csv|html?|json|xml|txt)$/

/** The template of files that pages load by themselves. */
export const staticFile = /^\*\.(?!pdf|zip|gz|csv|html?|json|xml|txt)/

/** Common languages of websites, without codes that are more often words, such as `id` and `my`. */
const languages: ReadonlySet<string> = new Set(
  "ar bg bn ca cs da de el en es et fa fi fr he hi hr hu it ja ko lt lv ms nb nl no pl pt ro ru sk sl sr sv th tr uk vi zh".split(
    " ",
  ),
)

/** `en`, `pt-BR`, `en_gb`, `zh-Hans` or `es-419`. */
export const isLocale = (segment: string): boolean =>
  languages.has(segment.slice(0, 2)) && /^..(?:[-_](?:[A-Za-z]{2}|Han[st]|419))?$/.test(segment)
