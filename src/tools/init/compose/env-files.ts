import { posix } from "node:path"
import type { Project } from "../project.ts"
import { interpolate, type Variables } from "./interpolate.ts"
import type { Value } from "./model.ts"

export const noVariables: Variables = { set: new Map(), examples: new Map() }

/** An ignored file holds a developer's real secrets, so the reader opens files only through this function. */
export const readCommitted = (project: Project, path: string): string | undefined =>
  project.files.includes(path) ? project.read(path) : undefined

/** The variables for interpolation from these files and their examples. Those of `outer` take precedence. */
export function variablesIn(project: Project, paths: readonly string[], outer: Variables): Variables {
  const read = (files: readonly (string | undefined)[]) =>
    files.flatMap((file) => (file ? [...readEnvFile(project, file, outer)] : []))
  const withValues = (entries: readonly (readonly [string, Value])[]) =>
    new Map(entries.filter(([name, { text }]) => text !== `\${${name}}`))
  return {
    set: withValues([...read(paths), ...outer.set]),
    examples: withValues([...read(paths.map((path) => exampleOf(project, path))), ...outer.examples]),
  }
}

const exampleWords = ["example", "sample", "template", "dist", "default", "defaults", "tpl", "tmpl"]
const wordsOf = (path: string): readonly string[] => posix.basename(path).match(/[^._-]+/g) ?? []

/** The committed file beside this one whose name has one more word, such as .env.example or sample.env. */
export function exampleOf(project: Project, path: string): string | undefined {
  const [folder, name] = [posix.dirname(path), wordsOf(path).join()]
  const siblings = project.files.filter((file) => file !== path && posix.dirname(file) === folder).sort()
  const without = (word: string, file: string) => wordsOf(file).filter((one) => one.toLowerCase() !== word)
  return exampleWords.flatMap((word) =>
    siblings.filter((file) => wordsOf(file).join() !== name && without(word, file).join() === name),
  )[0]
}

const entry =
  /^[ \t]*(?:export[ \t]+)?([\w.[\]-]+)[ \t]*(?:[=:][ \t]*(?:"((?:\\[\s\S]|[^"\\])*)"|'((?:\\[\s\S]|[^'\\])*)'|(.*))|$)/gm
const escapes: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", $: "$$" }

/** Reads a committed file in Compose's dialect, where values may refer to variables. Skips malformed lines. */
export function readEnvFile(
  project: Project,
  from: string,
  { set, examples }: Variables,
  isRaw = false,
): ReadonlyMap<string, Value> {
  const source = (readCommitted(project, from) ?? "").replaceAll(/\r\n?/g, "\n")
  const [values, known] = [new Map<string, Value>(), new Map(set)]
  const literal = (text: string): Value => ({ text, unset: [], from })
  if (isRaw)
    return new Map(
      [...source.matchAll(/^([\w.-]+)=(.*)/gm)].map(([, name = "", text = ""]) => [name, literal(text)]),
    )
  for (const [, name = "", double, single, plain] of source.matchAll(entry)) {
    const template =
      double?.replaceAll(/\\([nrt$"\\])/g, (_, char: string) => escapes[char] ?? char) ??
      plain?.replace(/ #.*/, "").trimEnd() ??
      `\${${name}}`
    const value =
      single === undefined
        ? interpolate(template, { set: known, examples }, from)
        : literal(single.replaceAll("\\'", "'"))
    values.set(name, value)
    if (!set.has(name) && !value.unset.includes(name)) known.set(name, value)
  }
  return values
}
