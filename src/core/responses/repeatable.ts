import { assetExtensions, fileWords, requestWords } from "../model/word-lists.ts"
import { endpointOf } from "./endpoint-name.ts"
import { looksSecret, namesSecret } from "./secret.ts"

/** A GET request without anything that identifies a user. */
export type AnonymousRequest = {
  readonly target: string
  /** Lower-case names. */
  readonly headers: Readonly<Record<string, string>>
}

const maxLength = 300

/** Whether a GET request for this path and query can be repeated, as far as its text tells. */
export function isRepeatable(target: string): boolean {
  if (target.length > maxLength || !/^\/(?!\/)[!-~]*$/.test(target)) return false
  const text = decoded(target)
  if (text === undefined || namesAction(text) || text.split("/").some(looksSecret)) return false
  return !text.split(/[^A-Za-z\d]+/).some(looksRandom)
}

/** The same for a request with its sender's credentials, whose path may therefore name any record. */
export function isRepeatableForSender(target: string): boolean {
  const text = target.length <= maxLength && /^\/(?!\/)/.test(target) ? decoded(target) : undefined
  return text !== undefined && !namesAction(text)
}

/** Whether a file of a page can be repeated. Its name may be a fingerprint, and an image with parameters may count its visitors. */
export const isRepeatableAsset = (target: string): boolean =>
  isCode(target)
    ? !namesAction(target.replace(/^[^?]*/, ""))
    : /^[^?]*(\?(v|ver)=[\w.-]*)?$/.test(target) && !namesAction(target)

export const isCode = (target: string): boolean =>
  fileWords.code.words.includes(assetExtension(target)?.toLowerCase() ?? "")

/** Whether a target consists of a route's fixed words, and of numbers that are too short to protect anything. */
export function isPlain(target: string): boolean {
  const [path = "", ...query] = target.split(/[?&]/)
  const names = endpointOf("GET", path).split("/")
  return (
    path.split("/").every((segment, i) => /^\d{0,3}$/.test(segment) || segment === names[i]) &&
    query.every((parameter) => /^\w+=\d{0,3}$/.test(parameter))
  )
}

function namesAction(text: string): boolean {
  if (requestWords.unsafeParameter.pattern.test(text) || text.match(/(?<=[?&])[^=&]+/g)?.some(namesSecret))
    return true
  const words = text
    .split(/[^A-Za-z\d]+/)
    .flatMap((part) => [part, ...part.split(/(?<=[a-z])(?=[A-Z])/)])
    .map((word) => word.toLowerCase())
  return words.some(
    (word, i) =>
      requestWords.unsafe.pattern.test(word) || requestWords.unsafe.pattern.test(word + words[i + 1]),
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

const asset = new RegExp(`^[^?]*\\.(${assetExtensions.join("|")})(?:\\?|$)`, "i")

/** The extension of a file that pages load by themselves. Its name may change with every release. */
export const assetExtension = (target: string): string | undefined => asset.exec(target)?.[1]
