/** The longest pattern. */
const maxCharacters = 200

/**
 * Parses a log pattern with `*` wildcards. Unlike a regular expression, it matches in linear time. Throws if
 * it is invalid.
 */
export function readLinePattern(pattern: string): (line: string) => boolean {
  const parts = pattern.split("*").filter((part) => part !== "")
  if (parts.length === 0) throw new Error("the pattern * matches every line; add some literal text")
  if (pattern.length > maxCharacters || /[\r\n]/.test(pattern))
    throw new Error(`a pattern must be one line of at most ${maxCharacters} characters`)
  return (line) => {
    let at = 0
    for (const part of parts) {
      const found = line.indexOf(part, at)
      if (found === -1) return false
      at = found + part.length
    }
    return true
  }
}
