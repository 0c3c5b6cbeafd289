import { Type } from "typebox"
import { Value } from "typebox/value"

/** An object without which a pod cannot start, and the keys that it must have. */
export type Reference = {
  readonly kind: "Secret" | "ConfigMap" | "PersistentVolumeClaim" | "ServiceAccount"
  readonly name: string
  readonly keys: readonly string[]
}

/** The fields of a pod spec, at any depth, that refer to an object. */
const kinds = new Map<string, Reference["kind"]>([
  ["secret", "Secret"],
  ["secretRef", "Secret"],
  ["secretKeyRef", "Secret"],
  ["configMap", "ConfigMap"],
  ["configMapRef", "ConfigMap"],
  ["configMapKeyRef", "ConfigMap"],
  ["persistentVolumeClaim", "PersistentVolumeClaim"],
])

const text = Type.Optional(Type.String())
const Source = Type.Object({
  name: text,
  secretName: text,
  claimName: text,
  key: text,
  items: Type.Optional(Type.Array(Type.Object({ key: Type.String() }))),
  optional: Type.Optional(Type.Boolean()),
})

/** The references in a pod spec that are not optional, except for its service account and pull secrets. */
export function referencesIn(value: unknown): readonly Reference[] {
  if (typeof value !== "object" || value === null) return []
  return Object.entries(value).flatMap(([field, inner]: readonly [string, unknown]) => {
    const kind = kinds.get(field)
    if (!kind || !Value.Check(Source, inner)) return referencesIn(inner)
    const name = inner.secretName ?? inner.claimName ?? inner.name
    const keys = [inner, ...(inner.items ?? [])].flatMap(({ key }) => key ?? [])
    return name === undefined || inner.optional ? [] : [{ kind, name, keys }]
  })
}
