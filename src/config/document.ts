import type { TSchema } from "typebox"
import { Settings } from "typebox/system"
import { Value } from "typebox/value"
import {
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  type Pair,
  parseDocument,
  visit,
} from "yaml"
import { damageIn } from "../core/model/decode-text.ts"
import { maxima } from "../core/model/maxima.ts"
import { errorText } from "../lib/error-text.ts"
import {
  choicesAt,
  isLiteralTypeError,
  literalsOf,
  lookalikesIn,
  mustBe,
  type SchemaError,
  syntax,
  unknownKey,
  wrongValue,
} from "./explain.ts"
import { didYouMean, type Problem } from "./problem.ts"
import { ofIntendedForms } from "./union-errors.ts"

const maxDepth = 20
/** The limit of YAML aliases: enough for all regions to share keys, too few to exhaust the memory. */
const maxAliases = 500
/** Maximum number of errors reported at a time. */
const maxMistakes = 1_000
const forbidden = new Set(["__proto__", "constructor", "prototype"])

/** Keys of other tools and of later versions, reported as not supported yet. */
const notYet = new Set([
  "registry",
  "provenance",
  "compute",
  "slack",
  "github",
  "cloudevents",
  "samples",
  "confidence",
  "port",
  "retries",
])

/** A parsed YAML text with the position of each value. */
export class Yaml {
  readonly file: string
  readonly text: string
  readonly problems: Problem[] = []
  readonly value: unknown
  /** Maps a current key name to the alias that this file uses, for locating errors. */
  readonly writtenAs = new Map<string | number, string>()
  readonly #document: Document
  readonly #lines = new LineCounter()

  constructor(source: string, file: string) {
    // YAML allows CR alone as a line break, but the parser does not.
    const text = source.replaceAll(/\r(?!\n)/g, "\n")
    this.file = file
    this.text = text
    const fits = Buffer.byteLength(text) <= maxima.fileBytes
    const isBinary = text.includes("\0")
    this.#document = parseDocument(fits && !isBinary ? text : "", {
      lineCounter: this.#lines,
      version: "1.2",
      // The parser would compare each key with each other one: seconds for a large file.
      uniqueKeys: false,
      merge: true,
      prettyErrors: false,
    })
    if (!fits)
      this.problem(
        "C001",
        [],
        `the file has ${Buffer.byteLength(text).toLocaleString("en")} bytes, but the limit is ${maxima.fileBytes.toLocaleString("en")}; shorten it`,
      )
    else if (isBinary) this.problem("C005", [], damageIn(text)?.message ?? "")
    for (const { code, message, pos } of this.#document.errors) {
      const tab = this.#tabNear(pos[0])
      this.#push("C002", tab ?? pos, tab ? syntax.TAB_AS_INDENT : (syntax[code] ?? message))
      // Errors after a tab only follow from it.
      if (tab) break
    }
    this.#refuseTraps()
    this.value = this.problems.length > 0 ? undefined : this.#read()
  }

  get hasErrors(): boolean {
    return this.problems.some(({ severity }) => severity === "error")
  }

  #read(): unknown {
    try {
      return this.#document.toJS({ maxAliasCount: maxAliases })
    } catch (error) {
      this.problem("C004", [], errorText(error))
      return undefined
    }
  }

  /** Turns bare numbers, true and false at this path into their source text: `1.10` stays `1.10`. */
  takeAsWritten(path: readonly string[]): void {
    const values = valueAt(this.value, path)
    if (typeof values !== "object" || values === null) return
    for (const [name, value] of Object.entries(values)) {
      if (typeof value !== "number" && typeof value !== "boolean") continue
      const node = this.#resolved(this.#locate([...path, name])?.value)
      Object.assign(values, { [name]: (isScalar(node) && node.source) || String(value) })
    }
  }

  problem(
    code: string,
    path: readonly (string | number)[],
    message: string,
    severity: Problem["severity"] = "error",
    key = false,
  ): void {
    this.#push(code, this.#rangeOf(path, key), message, severity)
  }

  /** Reports a problem at the exact position of a pattern's match in a value. */
  problemIn(
    code: string,
    path: readonly (string | number)[],
    pattern: RegExp,
    message: string,
    severity: Problem["severity"],
  ): void {
    const [from, to] = this.#rangeOf(path, false)
    const found = pattern.exec(this.text.slice(from, to))
    const at = from + (found?.index ?? 0)
    this.#push(code, found ? [at, at + found[0].length] : [from, to], message, severity)
  }

  #push(
    code: string,
    range: readonly [number, number],
    message: string,
    severity: Problem["severity"] = "error",
  ): void {
    const position = this.#positionOf(range)
    const hint = severity === "error" && code !== "C107" ? lookalikesIn(this.#lineAt(range[0])) : ""
    this.problems.push({ severity, code, file: this.file, ...position, message: followedBy(message, hint) })
  }

  /** Checks against a schema; each error becomes a problem with a position and a fix. */
  check(schema: TSchema): void {
    if (this.hasErrors) return
    const reported = new Set<string>()
    // The deepest error is the actual error; those above only follow from it.
    const depth = (error: { readonly instancePath: string }) => error.instancePath.split("/").length
    const errors = ofIntendedForms(schemaErrors(schema, this.value))
    // Where a word such as `none` is one choice, a value of another type was meant as one of the others.
    const unlikely = new Set(
      errors.flatMap((error) =>
        isLiteralTypeError(error, schema) ? error.instancePath + error.schemaPath : [],
      ),
    )
    const rank = (error: SchemaError): number =>
      Number(error.keyword === "anyOf" || unlikely.has(error.instancePath + error.schemaPath))
    for (const error of errors.toSorted((a, b) => depth(b) - depth(a) || rank(a) - rank(b))) {
      const path = error.instancePath
        .split("/")
        .slice(1)
        .map((part) => part.replaceAll("~1", "/").replaceAll("~0", "~"))
      this.#explain(error, path, reported)
    }
    // Rejects the file also where no error has an explanation.
    if (errors.length > 0 && !this.hasErrors)
      this.problem(
        "C102",
        [],
        "this is not an Immunity configuration: almost none of its keys are recognized. Create one with immunity init",
      )
  }

  #explain(
    error: ReturnType<typeof Value.Errors>[number],
    path: readonly string[],
    reported: Set<string>,
  ): void {
    const report = (code: string, at: readonly string[], message: string, key = false) => {
      const id = at.join("/")
      const follows = error.keyword !== "required" && error.keyword !== "additionalProperties"
      const below = [...reported].some(
        (known) => known === id || (known !== "" && id.startsWith(`${known}/`)),
      )
      const above = follows && [...reported].some((known) => id === "" || known.startsWith(`${id}/`))
      if (below || above) return
      reported.add(id)
      this.problem(code, at, message, "error", key)
    }
    const value = valueAt(this.value, path)
    const shown = shownAs(value)
    const invalid = (): string =>
      `${shown} is invalid: ${choicesAt(error, this.#schema) ?? mustBe(error, value)}`
    const wrong = wrongValue(error, this.#schema, value, shown)
    if (wrong) return report(wrong.code, path, wrong.message)
    switch (error.keyword) {
      case "additionalProperties": {
        const { additionalProperties } = error.params
        for (const key of additionalProperties) {
          if (notYet.has(key))
            report("C106", [...path, key], `"${key}" is not supported yet; remove it`, true)
          else report("C101", [...path, key], unknownKey(key, error.schemaPath, this.#schema), true)
        }
        return
      }
      case "required": {
        const missing = error.params.requiredProperties
        report("C102", path, `${missing.join(", ")} ${missing.length === 1 ? "is" : "are"} required`)
        return
      }
      case "const": {
        const words = literalsOf(error.schemaPath, this.#schema)
        if (words.length < 2) return report("C102", path, invalid())
        const near = didYouMean(String(value), words)
        return report("C102", path, `${shown} is not an allowed value.${near}`)
      }
      case "boolean":
        return
      default:
        if (path.length === 0 && this.#document.contents === null)
          return report("C102", path, "the file is empty")
        return report("C102", path, invalid())
    }
  }

  #schema: unknown = undefined

  /** Checks against the schema and remembers it, so that unknown keys get suggestions. */
  checkWith(schema: TSchema): void {
    this.#schema = schema
    this.check(schema)
  }

  #refuseTraps(): void {
    let aliases = 0
    visit(this.#document, {
      Alias: (_key, alias) => {
        if (++aliases <= maxAliases) return undefined
        this.#push(
          "C004",
          rangeOf(alias),
          `the file uses more than ${maxAliases} YAML aliases; write some of the values inline`,
        )
        return visit.BREAK
      },
      Map: (_key, map) => {
        const known = new Set<unknown>()
        for (const { key } of map.items) {
          if (!isScalar(key)) continue
          if (known.has(key.value)) this.#push("C002", rangeOf(key), syntax.DUPLICATE_KEY)
          known.add(key.value)
        }
      },
      Pair: (_key, pair, path) => {
        const name = isScalar(pair.key) ? String(pair.key.value) : ""
        if (forbidden.has(name))
          this.#push("C003", rangeOf(pair.key), `the key ${name} is reserved; rename it`)
        if (path.length > maxDepth * 2) {
          this.problem("C004", [], `nested deeper than ${maxDepth} levels`)
          return visit.BREAK
        }
        return undefined
      },
      // Lookalike letters are harmless in a comment; in a command they change its meaning.
      Scalar: (_key, scalar) => {
        const [from, to] = rangeOf(scalar)
        const damage = damageIn(this.text.slice(from, to))
        if (damage) this.#push("C005", [from + damage.index, from + damage.index + 1], damage.message)
      },
    })
  }

  #lineAt(index: number): string {
    const end = this.text.indexOf("\n", index)
    return this.text.slice(this.text.lastIndexOf("\n", index - 1) + 1, end < 0 ? undefined : end)
  }

  /** The indentation with a tab in the line where the parser gave up, or in one beside it. */
  #tabNear(at: number): readonly [number, number] | undefined {
    const line = this.text.lastIndexOf("\n", at - 1)
    const from = line < 1 ? 0 : this.text.lastIndexOf("\n", line - 1) + 1
    const found = /^((?:.*\n){0,2}? *)\t/.exec(this.text.slice(from))
    const tab = from + (found?.[1]?.length ?? 0)
    return found ? [tab, tab + 1] : undefined
  }

  #positionOf(range: readonly [number, number]): Pick<Problem, "line" | "column" | "length"> {
    const { line, col } = this.#lines.linePos(range[0])
    return { line: Math.max(1, line), column: Math.max(1, col), length: Math.max(1, range[1] - range[0]) }
  }

  /** The range of a value or its key; of the nearest thing above when there is none. */
  #rangeOf(path: readonly (string | number)[], key: boolean): readonly [number, number] {
    for (let length = path.length; length >= 0; length--) {
      const position = this.#locate(path.slice(0, length))
      const node = (key || length < path.length) && position?.key ? position.key : position?.value
      if (isNode(node) && node.range) return rangeOf(node)
    }
    return [0, 1]
  }

  #locate(path: readonly (string | number)[]): NodeLocation | undefined {
    let position: NodeLocation | undefined = { value: this.#document.contents }
    for (const part of path)
      position =
        position &&
        (this.#below(position.value, part) ?? this.#below(position.value, this.writtenAs.get(part) ?? part))
    return position
  }

  #resolved(node: unknown): unknown {
    return isAlias(node) ? node.resolve(this.#document) : node
  }

  /** An own key, else one that `<<` brings in. */
  #below(node: unknown, part: string | number): NodeLocation | undefined {
    const parent = this.#resolved(node)
    if (isSeq(parent)) return { value: parent.items[Number(part)] }
    if (!isMap(parent)) return undefined
    const named = (name: string) => (pair: Pair) => isScalar(pair.key) && pair.key.source === name
    const own = parent.items.find((pair) => isScalar(pair.key) && String(pair.key.value) === String(part))
    if (own) return own
    for (const { value } of parent.items.filter(named("<<")))
      for (const merged of isSeq(value) ? value.items : [value]) {
        const found = this.#below(merged, part)
        if (found) return found
      }
    return undefined
  }
}

const followedBy = (message: string, hint: string): string =>
  hint === "" ? message : `${message.replace(/\.$/, "")}. ${hint}`

type NodeLocation = { readonly key?: unknown; readonly value: unknown }

const valueAt = (value: unknown, path: readonly (string | number)[]): unknown =>
  path.reduce<unknown>(
    (now, part) =>
      typeof now === "object" && now !== null ? (now as Record<string, unknown>)[part] : undefined,
    value,
  )

function shownAs(value: unknown): string {
  try {
    return JSON.stringify(value ?? null).slice(0, 200)
  } catch {
    return "this YAML alias refers to itself; remove the cycle"
  }
}

const rangeOf = (node: unknown): readonly [number, number] =>
  isNode(node) && node.range ? [node.range[0], node.range[1]] : [0, 1]

/**
 * The library reports eight errors at most, which would hide later ones such as the summary of all unknown
 * keys.
 */
function schemaErrors(schema: TSchema, value: unknown): ReturnType<typeof Value.Errors> {
  const { maxErrors } = Settings.Get()
  Settings.Set({ maxErrors: maxMistakes })
  try {
    return Value.Errors(schema, value)
  } finally {
    Settings.Set({ maxErrors })
  }
}
