import { looksSecret } from "./secret.ts"

/** A GET request without anything that identifies a user. */
export type AnonymousRequest = {
  readonly target: string
  /** Lower-case names. */
  readonly headers: Readonly<Record<string, string>>
}

const maxLength = 300

/** Words by which a link acts on something, works only once, or carries a credential. */
const unsafeWord = new RegExp(
  `^(${[
    "(log|sign)(out|off)|(un)?subscribe|(de)?activat(e|ion)|confirm(ation)?|verif(y|ication)|invit(e|ation)s?",
    "add|new|create|update|set|toggle|delete|remove|destroy|cancel|reset|revoke|clear|purge|flush|send|export",
    "approve|reject|accept|decline|redeem|claim|(up|down)?vote|(un)?like|(un)?follow|track|click|pixel",
    "run|cron|trigger|(web)?hooks?|install|setup|migrate|backup|callback|o?auth\\d?|sso|saml|magic",
    "tokens?|(wp)?nonce|otp|secret|password|sig|signature|(j|php)?sess(ion)?(id)?|sid|(api)?key",
  ].join("|")})$`,
)
const unsafeParameter = /[?&](action|do|cmd|op|task|code|state|ticket|hash)=/i

/** Whether a GET request for this path and query can be repeated, as far as its text tells. */
export function isRepeatable(target: string): boolean {
  if (target.length > maxLength || !/^\/(?!\/)[!-~]*$/.test(target)) return false
  const text = decoded(target)
  if (text === undefined || unsafeParameter.test(text) || text.split("/").some(looksSecret)) return false
  const parts = text.split(/[^A-Za-z\d]+/)
  const words = parts
    .flatMap((part) => [part, ...part.split(/(?<=[a-z])(?=[A-Z])/)])
    .map((word) => word.toLowerCase())
  return (
    !parts.some(looksRandom) &&
    !words.some((word, i) => unsafeWord.test(word) || unsafeWord.test(word + words[i + 1]))
  )
}

/** A code that is too long to be guessed may be all that protects a one-time link. */
const looksRandom = (part: string): boolean =>
  part.length >= 24 ||
  (part.length >= 6 && /\d/.test(part)) ||
  (part.length >= 6 && (part.match(/[A-Z]/g)?.length ?? 0) >= 4)

export function decoded(path: string): string | undefined {
  try {
    return decodeURIComponent(path)
  } catch {
    return undefined
  }
}

/** The extension of a file that pages load by themselves. Its name may change with every release. */
export const assetExtension = (target: string): string | undefined =>
  /^[^?]*\.(m?js|css|map|wasm|png|jpe?g|gif|svg|webp|avif|ico|woff2?|[ot]tf|mp[34]|webm)(?:\?|$)/i.exec(
    target,
  )?.[1]
