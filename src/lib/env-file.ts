import { decodeText } from "../core/model/decode-text.ts"

export type EnvFile = {
  readonly values: ReadonlyMap<string, string>
  /** The keys whose line ends with the comment `# all regions`. */
  readonly forAllRegions?: ReadonlySet<string>
  /** Errors give only line numbers: any part of a malformed line may be a secret. */
  readonly errors: readonly string[]
  readonly warnings: readonly string[]
}

/** `length`: the characters consumed, up to the end of a line. */
type Entry = { readonly length: number } & (
  | { readonly key: string; readonly value: string; readonly hasReference: boolean; readonly comment: string }
  | { readonly error: string }
)

const assignment = /^\s*(?:export\s+)?([A-Za-z_][\w.-]{0,99})\s*=(\s*)/
/** How a shell writes a single quote between single quotes. */
const escapedQuote = "'\\''"
const blankOrComment = /^\s*(#|$)/
const reference = /(?<!\\)\$(\{|\(|[A-Z][A-Z_]+\b)/
const escapes: Readonly<Record<string, string>> = { n: "\n", r: "\r" }

/** Parses a .env file. dotenv and `util.parseEnv` skip malformed lines silently and cut `pass#word` at the `#`. */
export function parseEnvFile(bytes: Uint8Array): EnvFile {
  const values = new Map<string, string>()
  const forAllRegions = new Set<string>()
  const errors: string[] = []
  const warnings: string[] = []
  let rest = decodeText(bytes).replaceAll(/\r\n?/g, "\n")
  for (let line = 1; rest !== ""; ) {
    const entry = blankOrComment.test(firstLine(rest)) ? undefined : readEntry(rest)
    const source = rest.slice(0, (entry ?? firstLine(rest)).length)
    if (entry && /[\0\uFFFD]/.test(source))
      errors.push(`line ${line}: invalid characters; save the file as UTF-8`)
    else if (entry && "error" in entry) errors.push(`line ${line}: ${entry.error}`)
    else if (entry) {
      warnings.push(...warningsFor(entry, values).map((warning) => `line ${line}: ${warning}`))
      values.set(entry.key, entry.value)
      if (/^\s*#\s*all regions\s*(;|$)/.test(entry.comment)) forAllRegions.add(entry.key)
      else forAllRegions.delete(entry.key)
    }
    line += source.split("\n").length
    rest = rest.slice(source.length + 1)
  }
  return { values, ...(forAllRegions.size > 0 && { forAllRegions }), errors, warnings }
}

const warningsFor = (
  { key, hasReference }: Extract<Entry, { key: string }>,
  earlier: ReadonlyMap<string, string>,
): readonly string[] => [
  ...(earlier.has(key) ? [`${key} is set again; the last value is used`] : []),
  ...(hasReference ? [`${key} is imported as written; $ references are not expanded`] : []),
]

function readEntry(text: string): Entry {
  const line = firstLine(text)
  const { length } = line
  const [prefix, key = "", gap = ""] = assignment.exec(line) ?? []
  if (prefix === undefined)
    return { length, error: "expected KEY=VALUE; quote a multi-line value, and start a comment with #" }
  const raw = line.slice(prefix.length)
  if (/^[“”„‘’]/.test(raw)) return { length, error: "the value starts with a typographic quote; use \" or '" }
  if (!/^["'`]/.test(raw)) {
    const value = `${gap}${raw}`.replace(/\s#.*/s, "").trim()
    const [comment = ""] = /\s#.*/s.exec(`${gap}${raw}`) ?? []
    return { length, key, value, hasReference: reference.test(value), comment }
  }
  const quoted = quotedValue(text.slice(prefix.length))
  if (quoted === undefined) return { length, error: "the quote is never closed; add the closing quote" }
  const end = prefix.length + quoted.length
  const after = firstLine(text.slice(end))
  if (!blankOrComment.test(after))
    return {
      length: end + after.length,
      error: "unbalanced quotes; close the quote, or enclose a value that contains quotes in the other kind",
    }
  return {
    length: end + after.length,
    key,
    value: unquote(quoted),
    hasReference: quoted.startsWith('"') && reference.test(quoted),
    comment: after,
  }
}

/** The text up to its closing quote. A regular expression would overflow the stack on a long value. */
function quotedValue(text: string): string | undefined {
  const [quote] = text
  for (let at = 1; at < text.length; at++) {
    if (quote === '"' && text[at] === "\\") at++
    else if (quote === "'" && text.startsWith(escapedQuote, at)) at += escapedQuote.length - 1
    else if (text[at] === quote) return text.slice(0, at + 1)
  }
  return undefined
}

function unquote(quoted: string): string {
  const inner = quoted.slice(1, -1)
  if (quoted.startsWith("'")) return inner.replaceAll(escapedQuote, "'")
  return quoted.startsWith('"')
    ? inner.replaceAll(/\\([nr"\\$])/g, (_, char: string) => escapes[char] ?? char)
    : inner
}

const firstLine = (text: string): string => text.split("\n", 1)[0] ?? ""
