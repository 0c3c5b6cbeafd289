// The words on which the default signals and rehearsals rely. The manual links to this file.

export type WordList = {
  /** Each is a regular expression, usually a plain word. */
  readonly words: readonly string[]
  /** Matches any of the words, where the list applies. */
  readonly pattern: RegExp
  readonly reason: string
}

/** `place`: a pattern in which WORD stands for any of the words, which are separated by commas. */
function list(place: RegExp, text: string, reason: string): WordList {
  const words = text.split(/,\s+/)
  const source = place.source.replaceAll("WORD", () => `(?:${words.join("|")})`)
  return { words, pattern: new RegExp(source, place.flags), reason }
}

const [whole, part, extension] = [/^WORD$/i, /WORD/i, /\.(WORD)$/]

export const fileWords = {
  code: list(
    extension,
    "js, cjs, mjs, css",
    "Scripts and styles, which are rehearsed even if robots.txt excludes them",
  ),
  binary: list(extension, "wasm, woff, woff2, otf, ttf, eot", "Other files that only a build writes"),
  image: list(
    extension,
    "png, jpg, jpeg, gif, svg, webp, avif, ico",
    "Images, which may also be users' files",
  ),
  otherAsset: list(
    extension,
    "map, mp3, mp4, webm, webmanifest",
    "Other files that pages load by themselves",
  ),
  document: list(
    extension,
    "pdf, zip, gz, csv, htm, html, json, xml, txt",
    "Files that visitors ask for, so they are steps of a visit",
  ),
  page: list(
    extension,
    "htm, html, php, asp, aspx, jsp, json, xml, txt",
    "After a plain word, these are part of a route's name",
  ),
} as const

/** The extensions of the files that pages load by themselves. */
export const assetExtensions: readonly string[] = [
  fileWords.code,
  fileWords.binary,
  fileWords.image,
  fileWords.otherAsset,
].flatMap(({ words }) => words)

export const segmentWords = {
  prefix: list(
    /^WORD$/,
    "api, rest, rpc, trpc, admin",
    "Many fixed routes follow these, so more words are kept below them",
  ),
  people: list(
    whole,
    `u, people, staff, users?, profiles?, members?, authors?, customers?, patients?, employees?, orgs?, teams?, tenants?,
    keys?, secrets?, shares?, accounts, persons, contacts, clients, owners, students, teachers, doctors, candidates,
    speakers, friends, followers`,
    "The next segment may name a person or a secret, so it is not stored",
  ),
  oneTime: list(
    part,
    "token, reset, invit, verif, confirm, unsubscribe, activat",
    "After a segment that contains one of these, the next may be a one-time code, so it is not stored",
  ),
  siteRoute: list(
    whole,
    `register, (log|sign)[-_]?(in|out|up), cart, basket, checkout, orders, payment, billing, account, dashboard, pricing,
    about, contact, help, faq, privacy, terms`,
    "Most sites have these routes, so several of them below one segment show that it is a base path",
  ),
  action: list(
    whole,
    "me, new, edit, list, search, settings, password",
    "Like the routes of most sites, these are fixed wherever they appear",
  ),
  verb: list(
    whole,
    `index, show, view, details?, list, all, get, search, count, new, create, add, edit, update, save, delete, remove,
    export, import, page, feed, settings, api`,
    "Many resources share these words, so the segments before them are no tenants",
  ),
  language: list(
    /^WORD(?:[-_](?:[A-Za-z]{2}|Han[st]|419))?$/,
    `ar, bg, bn, ca, cs, da, de, el, en, es, et, fa, fi, fr, he, hi, hr, hu, it, ja, ko, lt, lv, ms, nb, nl, no, pl, pt,
    ro, ru, sk, sl, sr, sv, th, tr, uk, vi, zh`,
    "Locales, also with a region. Codes that are more often words, such as id and my, are left out",
  ),
} as const

export const endpointWords = {
  signIn: list(
    /(?:^|[/#._-])WORD(?![a-z])|\/sessions?(?:\/new)?$/i,
    "(log|sign)[-_]?(in|on)",
    "A sign-in form, as is a path that ends in /session or /session/new",
  ),
  identityProvider: list(
    /\/WORD/i,
    "o?auth, sso, saml",
    "A redirect to these refuses a visitor, like one to the sign-in form",
  ),
  telemetry: list(
    /[/#._-]WORD($|[/#._-](?!in|out|on))/i,
    `analytics?, beacons?, track(ing)?, telemetry, metrics, rum, vitals, collect, logs?, errors?, sentry, monitoring, csp,
    ping, heartbeat, keep-?alive, pixel, impressions?`,
    "Reports about a visit are no part of it, and a broken page may send more of them",
  ),
  read: list(
    /(?:^|[/#._-])WORD(?![a-z])|Query$/,
    "[gG]et, [lL]ist, [sS]earch, [fF]etch, [fF]ind, [qQ]uery, [fF]ilter, [lL]ookup, [sS]uggest",
    "A POST or an operation with such a name only reads",
  ),
  unlisted: list(
    /(?<![a-z])(?:my)?WORDs?(?![a-z])/i,
    "search, cart, basket, checkout, order, thank(you)?, account, admin(istration|istrator)?, settings, dashboard, (log|sign)[-_]?(in|up)",
    "Sites often keep these pages out of search engines on purpose, so a new noindex is no finding",
  ),
} as const

export const requestWords = {
  unsafe: list(
    /^WORD$/,
    `(log|sign)(out|off), (un)?subscribe, (de)?activat(e|ion), confirm(ation)?, verif(y|ication), invit(e|ation)s?, add,
    new, create, update, set, toggle, delete, remove, destroy, cancel, reset, revoke, clear, purge, flush, send, export,
    approve, reject, accept, decline, redeem, claim, (up|down)?vote, (un)?like, (un)?follow, track, click, pixel, run,
    cron, trigger, (web)?hooks?, install, setup, migrate, backup, callback, o?auth\\d?, sso, saml, magic, tokens?,
    (wp)?nonce, otp, secret, password, sig, signature, (j|php)?sess(ion)?(id)?, sid, (api)?key`,
    "A link with such a word may act on something, work only once or carry a credential, so it is not rehearsed",
  ),
  unsafeParameter: list(
    /[?&]WORD=/i,
    "action, do, cmd, op, task, code, state, ticket, hash",
    "The same for the name of a query parameter",
  ),
  actionAttribute: list(
    /^WORD\b/,
    "data-(turbo-)?(method|confirm|remote), hx-(post|put|patch|delete), onclick, download",
    "Scripts turn a link with such an attribute into a write, so it is not rehearsed",
  ),
  credentialHeader: list(
    /WORD/,
    "auth, token, key, jwt, session, signature, user(?!-agent)",
    "A request with a header whose name contains one of these is not anonymous",
  ),
  harmlessCookie: list(
    /^WORD/i,
    "immunity-, _ga, _gid, _gcl, _fbp, _pk_, .{0,30}consent",
    "The cookies of the router, of analytics and of consent banners are no credentials. Others are learned from the baseline",
  ),
} as const

export const fieldWords = {
  secret: list(
    part,
    "pass, secret, token, api_?-?key, private, credential, session, cookie, auth, otp, \\bpin\\b, cvv, iban, ssn, e-?mail, phone",
    "A field or parameter whose name contains one of these is confidential: it is neither shown nor rehearsed",
  ),
  keyedByPeople: list(
    /^by[A-Z_]|[a-z]By[A-Z]|_by_|^WORD$/,
    "people, staff, users, members, authors, customers, accounts, players, contacts, owners, tenants",
    "The keys of such an object, or of one like scoreByName, may be personal, so they are not stored",
  ),
  diagnostics: list(
    /\.WORD($|[.[])/,
    "errors?, userErrors, warnings?, deprecations?, debug, trace, stack, extensions",
    "An improvement removes or empties these fields",
  ),
  amount: list(
    part,
    "price, total, amount",
    "Zero in a field whose name contains one of these is a lost value",
  ),
  error: list(
    whole,
    "errors?, userErrors, exception, error_?(message|code)",
    "Content in these fields reports a failure",
  ),
  flag: list(
    /^(is_?)?WORD$/i,
    `ok, success(ful)?, succeeded, valid, paid, approved, accepted, authenticated, authorized, (logged|signed)_?in,
    available, in_?stock, sent, saved, created, confirmed, healthy`,
    "False in these fields, also after the prefix is, reports a failure",
  ),
  status: list(
    /^WORD$|[a-z_]status$/i,
    "status, state, result, outcome",
    "These fields, and others that end in status, name an outcome",
  ),
  failure: list(
    whole,
    "error, fail(ed|ure)?, declined, denied, rejected, unavailable",
    "These outcomes are failures",
  ),
} as const

export const pageWords = {
  garbled: list(
    /WORD/,
    "\\bNaN\\b, \\bundefined\\b, \\[object Object\\], \\bInvalid Date\\b",
    "JavaScript makes this text of a value that is missing or has the wrong type",
  ),
  errorMessage: list(
    part,
    "something went wrong, application error, internal server error, an? (unexpected )?error (has )?occurred, critical error on",
    "The error pages of frameworks show these, often with status 200",
  ),
  serverError: list(
    /WORD/,
    `^(PHP )?(Fatal|Parse) error, Traceback \\(most recent call last\\), \\b(Type|Reference|Syntax|NoMethod)Error:\\s,
    \\bat \\S{1,100} \\(\\S{1,200}:\\d+(:\\d+)?\\), template: \\S{1,100}:\\d+, Liquid error, SQLSTATE\\[, \\.php on line \\d,
    ^on line$`,
    "Stack traces and errors of PHP, Python, JavaScript, Ruby, Go and Liquid",
  ),
  translation: list(
    part,
    "translation[ _]missing, missing[ _]translation, missing[ _]message",
    "Libraries for translations show these instead of a text",
  ),
  intendedDigest: list(
    /^(?:WORD|$)/,
    "BAILOUT_TO_CLIENT_SIDE_RENDERING, DYNAMIC_SERVER_USAGE, NEXT_",
    "A Suspense boundary with such a digest, or an empty one, redirects or is left to the browser on purpose",
  ),
  internalHost: list(
    /^127\.|(^|[.-])WORD[.:-]|^localhost$/,
    "localhost, staging, stage, preview, dev, test",
    "A canonical link to such a host comes from another environment's configuration",
  ),
} as const
