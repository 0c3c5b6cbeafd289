import { looksSecret } from "./secret.ts"

/** One instance's response. `body` is undefined if it exceeds the size limit. */
export type HttpResponse = {
  readonly status: number
  /** Lower-case names. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | undefined
}

/** The type and the value, as text, at one path; the elements of a list share a path. */
export type Leaf = { readonly type: string; readonly value: string }

/**
 * A flattened response: `status`, `header content-type`, `body.items[].price`. Parents precede their
 * children.
 */
export type Flat = ReadonlyMap<string, Leaf>

/** The maximum number of paths compared per response. */
export const maxPaths = 500
const deepest = 24

/** Headers whose difference a client would notice; dates, ids and cookies always differ. */
const comparedHeaders = ["content-type", "location", "cache-control", "content-language", "www-authenticate"]

/** Flattens a response. `own`: the instance's ID, release and address, which always differ and are masked. */
export function flatten(response: HttpResponse, own: readonly string[]): Flat {
  const flat = new Map<string, Leaf>()
  flat.set("status", { type: `${Math.floor(response.status / 100)}xx`, value: String(response.status) })
  for (const name of comparedHeaders) {
    const value = response.headers[name]
    if (value === undefined) continue
    const type = name === "content-type" ? mediaType(value) : "text"
    flat.set(`header ${name}`, { type, value: withoutNames(value, own) })
  }
  if (response.body === undefined) flat.set("body", { type: "large", value: "" })
  else flattenBody(flat, withoutNames(response.body, own), response.headers["content-type"] ?? "")
  return flat
}

const mediaType = (header: string): string => (header.split(";")[0] ?? "").trim().toLowerCase()

const withoutNames = (text: string, own: readonly string[]): string =>
  own.reduce((rest, name) => rest.replaceAll(name, "<own>"), text)

function flattenBody(flat: Map<string, Leaf>, text: string, contentType: string): void {
  if (/\bjson\b/i.test(mediaType(contentType))) {
    const parsed = parse(text)
    if (parsed) {
      walk(flat, "body", parsed.value, 0)
      return
    }
  }
  flat.set("body", { type: text === "" ? "empty" : "text", value: text })
}

function parse(text: string): { readonly value: unknown } | undefined {
  try {
    return { value: JSON.parse(text) }
  } catch {
    return undefined
  }
}

function walk(flat: Map<string, Leaf>, path: string, value: unknown, depth: number): void {
  if (Array.isArray(value)) {
    put(flat, path, { type: "list", value: String(value.length) })
    if (depth < deepest) for (const one of value) walk(flat, `${path}[]`, one, depth + 1)
    return
  }
  if (typeof value === "object" && value !== null) {
    put(flat, path, { type: "object", value: "" })
    if (depth >= deepest) return
    for (const [key, one] of Object.entries(value)) walk(flat, `${path}.${keyName(key)}`, one, depth + 1)
    return
  }
  put(flat, path, { type: value === null ? "null" : typeof value, value: String(value) })
}

/** A path that occurs several times keeps all its types and, in order, all its values. */
function put(flat: Map<string, Leaf>, path: string, leaf: Leaf): void {
  const known = flat.get(path)
  if (!known) {
    if (flat.size < maxPaths) flat.set(path, leaf)
    return
  }
  const types = new Set(known.type.split("|")).add(leaf.type)
  flat.set(path, { type: [...types].sort().join("|"), value: `${known.value}\n${leaf.value}` })
}

const keyName = (key: string): string => (isName(key) ? "*" : key.slice(0, 60))

/** Numbers, UUIDs, tokens and email addresses name one item, not a kind of item. */
export const isName = (text: string): boolean => isId(text) || looksSecret(text) || /@|%40/.test(text)

const isId = (text: string): boolean => /^\d+$|^[0-9a-f-]{16,}$/i.test(text)
