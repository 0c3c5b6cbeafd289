/** Selects series of an exposition: `http_requests_total{code=~"5..",method!="OPTIONS"}`. */
export type Selector = {
  readonly name: string
  readonly matchers: readonly Matcher[]
  /** The selector as written. */
  readonly text: string
}

export type Matcher = { readonly label: string; readonly is: boolean; readonly pattern: RegExp }

/** Characters of a label value that are compared, which limits the time of a pattern. */
const maxCharacters = 500

/**
 * Parses a PromQL selector, also `{"a.name",label="value"}`. Throws on patterns that might run forever:
 * allowed are literals, `.`, classes, alternatives and at most two of `*` and `+`.
 */
export function readSelector(text: string): Selector {
  const [, bare, inside = ""] = /^\s*([a-zA-Z_:][a-zA-Z0-9_:]*)?\s*(?:\{(.*)\})?\s*$/s.exec(text) ?? []
  const [all = "", quoted] = (bare === undefined && /^\s*("(?:[^"\\]|\\.)*")\s*(?:,|$)/.exec(inside)) || []
  const name = bare ?? (quoted === undefined ? undefined : unquoted(quoted))
  if (name === undefined) {
    throw new Error(
      `${JSON.stringify(text.slice(0, 80))} is not a series selector: write name{label="value"}, without functions`,
    )
  }
  return { name, matchers: readMatchers(inside.slice(all.length)), text: text.trim() }
}

export const selects = ({ matchers }: Selector, labels: Labels): boolean =>
  matchers.every((matcher) => matches(matcher, labels))

type Labels = Readonly<Record<string, string | undefined>>

export const matches = ({ label, is, pattern }: Matcher, labels: Labels): boolean =>
  valuesOf(label, labels[label] ?? "").some((text) => pattern.test(text.slice(0, maxCharacters))) === is

/** The bound of a bucket, written as `1`, `1.0`, `1e0` or `+Inf`; NaN for other text. */
export const boundOf = (text: string): number =>
  /^\+?inf(inity)?$/i.test(text) ? Number.POSITIVE_INFINITY : text.trim() === "" ? Number.NaN : Number(text)

/** Labels with numeric values, which systems write in different forms. */
export const isBound = (label: string): boolean => label === "le" || label === "quantile"

function valuesOf(label: string, value: string): readonly string[] {
  const bound = isBound(label) ? boundOf(value) : Number.NaN
  return Number.isNaN(bound) ? [value] : [value, ...writingsOf(bound)]
}

/** The forms in which clients and stores write a bound: `1`, `1.0`; `1000000`, `1e+06`; `+Inf`. */
export function writingsOf(bound: number): readonly string[] {
  if (!Number.isFinite(bound)) return ["+Inf"]
  const [digits = "", exponent = "0"] = bound.toExponential().split("e")
  const power = Number(exponent)
  const short = `${digits}e${power < 0 ? "-" : "+"}${String(Math.abs(power)).padStart(2, "0")}`
  return [
    String(bound),
    ...(Number.isInteger(bound) ? [`${bound}.0`] : []),
    ...(power < -4 || power > 5 ? [short] : []),
  ]
}

function readMatchers(text: string): readonly Matcher[] {
  const matchers: Matcher[] = []
  let rest = text.trim()
  while (rest !== "") {
    const found =
      /^([a-zA-Z_][a-zA-Z0-9_]*|"(?:[^"\\]|\\.)+")\s*(=~|!~|!=|=)\s*("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')\s*(,|$)\s*/.exec(
        rest,
      )
    if (!found)
      throw new Error(`${JSON.stringify(rest.slice(0, 60))} is not a label matcher: write label="value"`)
    const [all, name = "", operator = "=", quoted = '""'] = found
    const label = name.startsWith('"') ? unquoted(name) : name
    const value = unquoted(quoted)
    if (operator.endsWith("~")) refuseEndless(value)
    const pattern = operator.endsWith("~") ? value : literal(label, value)
    matchers.push({ label, is: !operator.startsWith("!"), pattern: compiled(pattern, value) })
    rest = rest.slice(all.length)
  }
  return matchers
}

const unquoted = (quoted: string): string => quoted.slice(1, -1).replace(/\\(["'\\])/g, "$1")

function literal(label: string, value: string): string {
  const bound = isBound(label) ? boundOf(value) : Number.NaN
  return (Number.isNaN(bound) ? value : (writingsOf(bound)[0] ?? value)).replace(
    /[.*+?^${}()|[\]\\]/g,
    "\\$&",
  )
}

function refuseEndless(pattern: string): void {
  const plain = pattern.replace(/\[(?:[^\]\\]|\\.)*\]|\\./g, "x")
  const endless = plain.match(/[*+]/g) ?? []
  if (endless.length > 2 || /\)[*+?{]|\{|\(\?(?!:)/.test(plain))
    throw new Error(
      `the pattern ${JSON.stringify(pattern.slice(0, 60))} is too complex: use at most two of * and +, and no repeated groups`,
    )
}

function compiled(pattern: string, shown: string): RegExp {
  try {
    return new RegExp(`^(?:${pattern})$`, "s")
  } catch {
    throw new Error(`the pattern ${JSON.stringify(shown.slice(0, 60))} is not a regular expression`)
  }
}
