import { fieldWords } from "../model/word-lists.ts"

/** Whether a text may be confidential: a token, a hash, a card number, an email address. */
export function looksSecret(text: string): boolean {
  return (
    /[^\s@]+@[^\s@]+\.[^\s@]+/.test(text) ||
    /^eyJ[\w-]+\./.test(text) ||
    /^(?:basic|bearer) /i.test(text) ||
    /-----BEGIN /.test(text) ||
    /\d(?:[ -]?\d){11,18}/.test(text) ||
    text.split(/[\s,;"'&?=]+/).some(isTokenLike)
  )
}

/** Long, without spaces, and mixing letters and digits as no word does. */
const isTokenLike = (word: string): boolean =>
  word.length >= 16 &&
  /^[\w+/=.~-]+$/.test(word) &&
  /\d/.test(word) &&
  /[A-Za-z]/.test(word) &&
  (/\d.*[A-Za-z].*\d.*[A-Za-z]/.test(word) || word.length >= 32)

/** Whether the last name of a path suggests confidential content: `body.user.apiKey`. */
export function namesSecret(path: string): boolean {
  const last = path.split(/[.\s]/).at(-1) ?? ""
  return fieldWords.secret.pattern.test(last)
}
