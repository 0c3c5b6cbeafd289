import { decoded } from "./repeatable.ts"

/** A user's request that was copied to the candidate, without the fields that identify the user. */
export type MirroredRequest = {
  /** Milliseconds since 1970, by the router's clock. */
  readonly at: number
  /** GET or HEAD. */
  readonly method: string
  readonly target: string
  /** Lower-case names. */
  readonly headers: Readonly<Record<string, string>>
}

/** Whether a pattern matches the whole path, or the path with its query: `*` is any text, and case is ignored. */
export function isDenied(patterns: readonly string[], target: string): boolean {
  if (patterns.length === 0) return false
  const [, path = "", query] = /^([^?#]*)(?:\?([^#]*))?/.exec(target) ?? []
  // A path that cannot be decoded is denied.
  if (decoded(path) === undefined) return true
  // `?buy=*` also means a parameter that is not the first.
  const queries = query === undefined ? [] : [query, ...query.split("&", maxParameters)]
  const paths = readingsOf(path)
  const all = [...paths, ...queries.flatMap((one) => readingsOf(`${path}?${one}`))]
  return patterns.some((pattern) => {
    const parts = pattern.toLowerCase().split("*")
    return (/[?&=]/.test(pattern) ? all : paths).some((text) => matches(parts, text))
  })
}

const maxParameters = 50

const readingsOf = (text: string): readonly string[] =>
  (text.includes("%") ? [text, decoded(text) ?? text] : [text]).map((one) => one.toLowerCase())

/** `parts`: the texts between a pattern's stars. Unlike a regular expression, this never backtracks. */
function matches([first = "", ...parts]: readonly string[], text: string): boolean {
  const last = parts.pop()
  if (last === undefined) return text === first
  if (!text.startsWith(first)) return false
  let from = first.length
  for (const part of parts) {
    const at = text.indexOf(part, from)
    if (at === -1) return false
    from = at + part.length
  }
  return text.slice(from).endsWith(last)
}
