import { posix } from "node:path"

export type IgnoreRules = {
  readonly ignores: (path: string) => boolean
  /** Whether something in an ignored folder may be included again. */
  readonly hasExceptions: boolean
}

/** Reads a `.dockerignore`. The last pattern that matches a path or one of its folders decides. */
export function parseDockerignore(text: string, file: string): IgnoreRules {
  if (text.includes("\0") || /\r[^\r\n]/.test(text))
    throw new Error(
      `${file} cannot be read, so it would exclude nothing; save it as UTF-8 with LF or CRLF line endings`,
    )
  const rules = text
    .replace(/^\uFEFF/, "")
    .split("\n")
    .flatMap((line, i) => {
      const written = line.trim()
      if (written === "" || line.startsWith("#")) return []
      try {
        return { isException: written.startsWith("!"), pattern: compile(written.replace(/^!\s*/, "")) }
      } catch {
        throw new Error(
          `${file}, line ${i + 1}: "${written}" is not a valid pattern; write \\[ for a literal bracket`,
        )
      }
    })
  return {
    ignores: (path) => rules.findLast(({ pattern }) => pattern.test(path))?.isException === false,
    hasExceptions: rules.some(({ isException }) => isException),
  }
}

function compile(written: string): RegExp {
  const pattern = posix.normalize(written).replace(/^\/|\/$/g, "")
  // Docker reads `**.sql` as a suffix, and any other `**` as a number of folders.
  const isSuffix = /^\*\*[^/*?[\\][^*?[\\]*$/.test(pattern)
  const source = pattern.replaceAll(/\*\*\/?|\[(?:\\.|[^\]\\])+\]|\\?./gs, (token, at: number) => {
    if (token.startsWith("**")) return isSuffix || at + token.length === pattern.length ? ".*" : "(?:.*/)?"
    if (token === "*") return "[^/]*"
    if (token === "?") return "[^/]"
    return token.startsWith("[") ? token : token.slice(-1).replace(/\W/, "\\$&")
  })
  return new RegExp(`^${source}(?:/|$)`, "s")
}
