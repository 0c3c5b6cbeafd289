import { withAliases } from "./aliases.ts"
import { defaultOf, keyDescriptions } from "./key-descriptions.ts"
import { FileSchema } from "./schema.ts"
import { keysOf, type Schema } from "./schema-keys.ts"

/** The JSON Schema for editors and validators, with a description, the default and an example for each key. */
export function publishedSchema(): Schema {
  const schema: Schema = JSON.parse(JSON.stringify(FileSchema))
  const descriptions = keyDescriptions()
  for (const key of keysOf(schema)) {
    const described = descriptions[key.path]
    if (!described) continue
    const fallback = defaultOf(described)
    const text = fallback === undefined ? described.about : `${described.about}\n\nDefault: ${fallback}.`
    Object.assign(key.schema, {
      description: text,
      markdownDescription: text,
      default: described.default,
      examples: [described.example],
    })
  }
  return withAliases(schema)
}
