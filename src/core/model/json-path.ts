/**
 * Parses a path into a JSON response: `data.0.value`, or a JSON pointer (RFC 6901) such as
 * `/data/0/http.rate` for keys with dots. Throws on an empty segment.
 */
export function readJsonPath(text: string): readonly string[] {
  const pointer = text.startsWith("/")
  const parts = pointer
    ? text
        .slice(1)
        .split("/")
        .map((part) => part.replaceAll("~1", "/").replaceAll("~0", "~"))
    : text.split(".")
  if (!pointer && parts.some((part) => part === ""))
    throw new Error(`${JSON.stringify(text)} is not a path: write data.0.value, or /data/0/value`)
  return parts
}

/**
 * The value at a path; undefined for null, or for an empty list or object on the way. Throws, with the
 * content found, where the path does not fit.
 */
export function atJsonPath(response: unknown, path: readonly string[]): unknown {
  let current = response
  for (const [i, part] of path.entries()) {
    if (current === null || current === undefined) return undefined
    if (typeof current !== "object")
      throw new Error(
        `the response has no ${path.join(".")}: ${placeOf(path, i)} is ${JSON.stringify(current)}`,
      )
    const keys = Object.keys(current)
    if (keys.length === 0) return undefined
    if (!Object.prototype.propertyIsEnumerable.call(current, part)) {
      const there = Array.isArray(current)
        ? `${current.length} items`
        : keys.slice(0, 8).join(", ").slice(0, 200)
      throw new Error(`the response has no ${path.join(".")}: ${placeOf(path, i)} has ${there}`)
    }
    current = (current as Record<string, unknown>)[part]
  }
  return current ?? undefined
}

const placeOf = (path: readonly string[], i: number): string => (i === 0 ? "it" : path.slice(0, i).join("."))
