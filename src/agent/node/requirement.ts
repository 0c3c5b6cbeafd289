import major from "semver/functions/major.js"
import satisfies from "semver/functions/satisfies.js"
import minVersion from "semver/ranges/min-version.js"
import validRange from "semver/ranges/valid.js"

/** The content of each place in which a commit can name its Node, strongest first. */
export type Declarations = readonly (readonly [source: string, content: string | undefined])[]

export type Requirement = { readonly source: string; readonly text: string; readonly range: string }

const longTermLines: Readonly<Record<string, number>> = {
  fermium: 14,
  gallium: 16,
  hydrogen: 18,
  iron: 20,
  jod: 22,
  krypton: 24,
}
const anyVersion = /^(?:lts\/\*|lts\/latest|lts|node|stable|latest|current|system|default)$/

/** Undefined if the commit names no version. Throws if the strongest declaration is not one. */
export function requirementIn(declarations: Declarations): Requirement | undefined {
  for (const [source, content] of declarations) {
    const lines = (content ?? "").split(/[\r\n]/).map((line) => line.replace(/#.*/, "").trim())
    const text = lines.find((line) => line !== "")
    if (text === undefined) continue
    const name = text.toLowerCase()
    const line = name.startsWith("lts/")
      ? Object.entries(longTermLines).find(([known]) => name === `lts/${known}`)
      : undefined
    const range = anyVersion.test(name) ? "*" : validRange(String(line?.[1] ?? name), { loose: true })
    if (range !== null) return { source, text, range }
    // Package managers ignore an invalid range too.
    if (source.startsWith("engines.node")) continue
    throw new Error(
      `${source} is ${JSON.stringify(text.slice(0, 60))}, which is not a Node version; write one such as 22`,
    )
  }
  return undefined
}

/** The first version in the range, or else a later one of the same major version, which is compatible. */
export function firstSuitable<T extends { readonly version: string }>(
  installed: readonly T[],
  range: string,
): T | undefined {
  const lowest = minVersion(range)?.version
  return (
    installed.find(({ version }) => satisfies(version, range)) ??
    installed.find(({ version }) => lowest !== undefined && satisfies(version, `^${lowest}`))
  )
}

/** The major version to fetch for a range: that of the newest long-term line in it, or else its lowest. */
export function majorToFetch(range: string): number {
  const newest = Object.values(longTermLines).findLast((line) => satisfies(`${line}.999.0`, range))
  return newest ?? major(minVersion(range) ?? "0.0.0")
}
