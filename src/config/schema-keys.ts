/** The parts of a JSON Schema that the schema of immunity.yaml uses to nest values. */
export type Schema = {
  properties?: Record<string, Schema>
  patternProperties?: Record<string, Schema>
  required?: string[]
  items?: Schema
  anyOf?: Schema[]
  allOf?: Schema[]
  const?: unknown
  deprecated?: true
}

/** One occurrence of a key, as in `regions[].gate.expires` or `hooks.NAME.at`. */
export type SchemaKey = {
  readonly path: string
  readonly schema: Schema
  /** The keys that the same map requires, which may include this one. */
  readonly required: readonly string[]
}

/** Every key in the order of the schema. A key that several forms of a value share occurs once for each. */
export function keysOf(schema: Schema, path = ""): readonly SchemaKey[] {
  const { anyOf = [], items, properties = {}, patternProperties = {}, required = [] } = schema
  return [
    ...anyOf.flatMap((form) => keysOf(form, path)),
    ...(items ? keysOf(items, `${path}[]`) : []),
    ...Object.values(patternProperties).flatMap((value) => keysOf(value, `${path}.NAME`)),
    ...Object.entries(properties).flatMap(([name, value]) => {
      const key = { path: path === "" ? name : `${path}.${name}`, schema: value, required }
      return [key, ...keysOf(value, key.path)]
    }),
  ]
}
