export type Instruction = {
  readonly line: number
  /** In upper case. For `ONBUILD COPY`, it is `COPY`. */
  readonly keyword: string
  /** Such as `--from=build`, as written. */
  readonly flags: readonly string[]
  /** With their quotes and variables. */
  readonly words: readonly string[]
  readonly hasHeredoc: boolean
}

/** Splits a Dockerfile into instructions. Invalid ones are left for the engine to reject. */
export function parseDockerfile(text: string): readonly Instruction[] {
  const lines = text.split(/\r?\n/)
  const directives = /^(?:[^\S\n]*#\s*(?:syntax|escape|check)\s*=.*\r?\n)*/i.exec(text)?.[0] ?? ""
  const continuation = /escape\s*=\s*`/i.test(directives) ? /`[ \t]*$/ : /\\[ \t]*$/
  const instructions: Instruction[] = []
  let pending = ""
  let line = 0
  for (let at = 0; at <= lines.length; at++) {
    const next = lines[at] ?? ""
    if (at < lines.length && /^\s*(#|$)/.test(next)) continue
    if (pending === "") line = at + 1
    pending += next.replace(continuation, "")
    if (continuation.test(next) || pending.trim() === "") continue
    const instruction = split(pending)
    const start = at
    for (const delimiter of delimitersOf(instruction))
      at = Math.max(
        at,
        lines.findIndex((other, i) => i > at && other.replace(/^\t+/, "") === delimiter),
      )
    instructions.push({ ...instruction, line, hasHeredoc: at > start })
    pending = ""
  }
  return instructions
}

type Parts = Pick<Instruction, "keyword" | "flags" | "words">

function split(text: string): Parts {
  const [keyword = "", ...rest] =
    text.replace(/^\s*ONBUILD\s/i, "").match(/(?:\\.|"(?:\\.|[^"\\])*"|'[^']*'|\S)+/g) ?? []
  const flags = rest.slice(
    0,
    [...rest, ""].findIndex((word) => !word.startsWith("--")),
  )
  const words = rest.slice(flags.length)
  return { keyword: keyword.toUpperCase(), flags, words: jsonForm(words.join(" ")) ?? words }
}

function jsonForm(text: string): readonly string[] | undefined {
  try {
    const list: unknown = JSON.parse(text)
    return Array.isArray(list) ? list.map(String) : undefined
  } catch {
    return undefined
  }
}

const delimitersOf = ({ keyword, words }: Parts): readonly string[] =>
  ["RUN", "COPY", "ADD"].includes(keyword)
    ? words.flatMap((word, i) => {
        const name = /^\d*<<-?([^<]*)$/.exec(word)?.[1]
        return name === undefined ? [] : unquoted(name || (words[i + 1] ?? ""))
      })
    : []

export const unquoted = (word: string): string => word.replaceAll(/["'\\`]/g, "")

/** The variables of an `ARG` or `ENV` instruction. An argument without a default has no value. */
export function variablesOf({ keyword, words }: Instruction): readonly (readonly [string, string?])[] {
  const [first = "", ...others] = words
  if (keyword !== "ARG" && keyword !== "ENV") return []
  if (keyword === "ENV" && !first.includes("=")) return [[unquoted(first), others.join(" ")]]
  return words.map((word) => {
    const [name = "", ...value] = word.split("=")
    return value.length === 0 ? [unquoted(name)] : [unquoted(name), value.join("=")]
  })
}
