import { fieldWords, pageWords } from "../model/word-lists.ts"
import { isName, maxPaths } from "./flatten.ts"
import { optional, present, type Trait, type Traits } from "./traits.ts"

const limits = { depth: 12, values: 3_000, itemsPerList: 20, keysPerObject: 100, outcomeDepth: 4 }

/** The values at one path; the elements of a list share a path. */
type Field = {
  readonly key: string
  /** The path of the object that names it; undefined in a list or a map, whose entries come and go. */
  readonly parent: string | undefined
  readonly depth: number
  readonly values: unknown[]
}

/**
 * The types and outcomes of a JSON document, with the paths of `flatten`. `isSelected`: as in GraphQL, the client
 * chose the fields, so a missing one says nothing about the server.
 */
export function jsonTraits(document: unknown, isSelected = false): Traits {
  const { fields, objects } = fieldsOf(document)
  const outcomes = [...fields].flatMap(([path, field]) => outcomesOf(path, field))
  // A failure has another shape than a result, and a release that fixes it must not seem to lose fields.
  const isFailure = outcomes.some(
    ({ kind, name, state }) =>
      (kind === "error" || state === "false" || state === "failure") && /^body\.[^.[]+$/.test(name),
  )
  const types = [...fields].flatMap(([path, field]): readonly Trait[] => {
    if (isFailure || fieldWords.diagnostics.pattern.test(path)) return []
    const scope = isSelected || field.parent === undefined ? undefined : `fields ${field.parent}`
    const state = typesOf(field, field.parent === undefined ? 0 : (objects.get(field.parent) ?? 0))
    return [{ kind: "field", name: path, state, scope }]
  })
  const scopes = [...objects.keys()].flatMap((path) => (isFailure ? [path] : [path, `fields ${path}`]))
  return { traits: [...outcomes, ...types], scopes }
}

/** An object is expanded with all of its keys or not at all, so that a limit never makes a field look absent. */
function fieldsOf(document: unknown): {
  fields: ReadonlyMap<string, Field>
  /** By path, the number of objects that were expanded. */
  objects: ReadonlyMap<string, number>
} {
  const fields = new Map<string, Field>()
  const objects = new Map<string, number>()
  let visited = 0
  const walk = (path: string, value: unknown, place: Omit<Field, "values">): void => {
    const field = fields.get(path) ?? { ...place, values: [] }
    fields.set(path, field)
    field.values.push(value)
    visited += 1
    const isFull = visited >= limits.values || fields.size >= maxPaths || place.depth >= limits.depth
    if (typeof value !== "object" || value === null || isFull) return
    const depth = place.depth + 1
    const keys = Array.isArray(value) ? [] : Object.keys(value)
    if (Array.isArray(value) || isMap(place.key, keys, value as JsonObject)) {
      const itemPath = Array.isArray(value) ? `${path}[]` : `${path}.*`
      const items = Array.isArray(value) ? value : Object.values(value)
      for (const item of items.slice(0, limits.itemsPerList))
        walk(itemPath, item, { key: place.key, parent: undefined, depth })
      return
    }
    objects.set(path, (objects.get(path) ?? 0) + 1)
    for (const key of keys.filter(isFieldName))
      walk(`${path}.${key}`, (value as JsonObject)[key], { key, parent: path, depth })
  }
  walk("body", document, { key: "", parent: undefined, depth: 0 })
  return { fields, objects }
}

type JsonObject = Readonly<Record<string, unknown>>

/** Whether a key looks like one that a programmer chose, unlike an ID, an address or a sentence. */
export const isFieldName = (key: string): boolean =>
  /^[@$_]{0,2}[A-Za-z][\w-]{0,39}$/.test(key) && !/\d{3}/.test(key) && !isName(key)

/** Whether the keys of an object are data, which may be personal. */
function isMap(name: string, keys: readonly string[], object: JsonObject): boolean {
  if (keys.length > limits.keysPerObject) return true
  if (2 * keys.filter(isFieldName).length < keys.length) return true
  const shapes = new Set(keys.map((key) => shapeOf(object[key])))
  const [shape = ""] = shapes
  return (
    shapes.size === 1 &&
    (fieldWords.keyedByPeople.pattern.test(name) || (keys.length >= 3 && shape.startsWith("{")))
  )
}

const shapeOf = (value: unknown): string =>
  typeof value === "object" && value !== null && !Array.isArray(value)
    ? `{${Object.keys(value).slice(0, 5).join()}`
    : typeof value

function typeOf(value: unknown, key: string): string {
  if (value === null) return "null"
  if (Array.isArray(value)) return value.length === 0 ? "empty list" : "list"
  if (value === "") return "empty string"
  return value === 0 && fieldWords.amount.pattern.test(key) ? "zero" : typeof value
}

/** `parents`: the objects that could have the field. It is optional if more than a tenth of them lack a value. */
function typesOf({ key, values }: Field, parents: number): string {
  const withValue = values.filter((value) => value !== null).length
  const types = [...new Set(values.map((value) => typeOf(value, key)))].sort()
  return (withValue > 0 && withValue < 0.9 * parents ? [...types, optional] : types).join("|")
}

/** Longer text is prose, which may mention such words. */
export const maxGarbledLength = 60

function outcomesOf(path: string, { key, parent, depth, values }: Field): readonly Trait[] {
  const texts = values.filter((value) => typeof value === "string")
  if (fieldWords.error.pattern.test(key) && parent !== undefined && depth <= limits.outcomeDepth)
    return values.some(reportsError) ? [{ kind: "error", name: path, state: present, scope: parent }] : []
  if (fieldWords.flag.pattern.test(key) && values.every((value) => typeof value === "boolean"))
    return [{ kind: "flag", name: path, state: String(values.includes(true)) }]
  if (texts.length === 0 || fieldWords.diagnostics.pattern.test(path)) return []
  if (fieldWords.status.pattern.test(key)) {
    const state = texts.every((text) => fieldWords.failure.pattern.test(text)) ? "failure" : "other"
    return [{ kind: "flag", name: path, state }]
  }
  const isGarbled = texts.some(
    (text) => text.length <= maxGarbledLength && pageWords.garbled.pattern.test(text),
  )
  return [{ kind: "garbled", name: path, state: isGarbled ? present : "intact" }]
}

/** A number is more often a count of errors elsewhere, as in a status report. */
const reportsError = (value: unknown): boolean =>
  typeof value === "object" && value !== null
    ? Object.keys(value).length > 0
    : value === true || (typeof value === "string" && value !== "")
