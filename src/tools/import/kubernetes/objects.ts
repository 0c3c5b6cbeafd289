import { type Static, type TSchema, Type } from "typebox"
import { Value } from "typebox/value"
import { parseAllDocuments } from "yaml"
import { damageIn } from "../../../core/model/decode-text.ts"

const KubernetesObject = Type.Object({
  apiVersion: Type.String(),
  kind: Type.String(),
  metadata: Type.Object({ name: Type.String({ minLength: 1 }) }),
})
export type KubernetesObject = Static<typeof KubernetesObject>

/** Kinds that can be imported; one of the first may refer to one of the last. */
export const workloads = ["Canary", "Rollout", "Deployment"] as const
export type WorkloadKind = (typeof workloads)[number]
export type WorkloadName = { readonly kind: WorkloadKind; readonly name: string }

/** Names that kubectl has for these kinds as well. */
const writings: Readonly<Record<string, WorkloadKind>> = {
  deployment: "Deployment",
  deployments: "Deployment",
  deploy: "Deployment",
  rollout: "Rollout",
  rollouts: "Rollout",
  ro: "Rollout",
  canary: "Canary",
  canaries: "Canary",
}

/** `deployment/web` as kubectl reads it; undefined for other texts, such as a path. */
export function workloadNamed(text: string): WorkloadName | undefined {
  const [, kind = "", name] = /^([a-z]+)(?:\.[a-z0-9.]+)?\/([a-z0-9][a-z0-9.-]*)$/i.exec(text) ?? []
  const found = writings[kind.toLowerCase()]
  return found && name !== undefined ? { kind: found, name } : undefined
}

/** Reads YAML or JSON: one object, several documents, or a List. Throws on anything else. */
export function readObjects(text: string): readonly KubernetesObject[] {
  const damage = damageIn(text)
  if (damage) throw new Error(damage.message)
  const documents = parseAllDocuments(text)
  if ("empty" in documents) throw new Error("it is empty; provide a Deployment, a Rollout or a Canary")
  return documents.flatMap((document) => {
    const [error] = document.errors
    if (error) throw new Error(`it is neither YAML nor JSON: ${error.message.split("\n")[0]}`)
    // Aliases share one object, from which the importer would take each field only once.
    return objectsIn(JSON.parse(JSON.stringify(document.toJS({ maxAliasCount: 100 }))))
  })
}

function objectsIn(value: unknown): readonly KubernetesObject[] {
  if (value === null || value === undefined) return []
  const { kind, items } = value as { readonly kind?: unknown; readonly items?: unknown }
  if (typeof kind === "string" && kind.endsWith("List") && Array.isArray(items))
    return items.flatMap(objectsIn)
  if (typeof value !== "object")
    throw new Error(`it contains ${JSON.stringify(value).slice(0, 80)}, which is not a Kubernetes object`)
  // The whole object is kept; the schema knows a part of it.
  checked(KubernetesObject, value, "an object in it")
  return [value as KubernetesObject]
}

/** Checks an object that another one refers to; throws with the field that is wrong. */
export function checked<S extends TSchema>(schema: S, value: unknown, what: string): Static<S> {
  if (Value.Check(schema, value)) return value as Static<S>
  const [first] = Value.Errors(schema, value)
  const at = first?.instancePath.slice(1).replaceAll("/", ".") || "the top"
  throw new Error(`${what} is not as expected: ${at} ${first?.message}; correct it`)
}

export const objectNamed = (
  objects: readonly KubernetesObject[],
  kind: string,
  name: string,
): KubernetesObject | undefined =>
  objects.find((object) => object.kind === kind && object.metadata.name === name)
