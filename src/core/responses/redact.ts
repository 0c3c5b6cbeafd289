import type { ResponseSample } from "../model/measurement.ts"
import type { Difference } from "./difference.ts"
import type { Leaf } from "./flatten.ts"
import { looksSecret, namesSecret } from "./secret.ts"

const longest = 24

/**
 * A difference without personal data: letters become `a`, digits `9`; types, statuses and list lengths stay.
 * A value that looks secret shows only its type and length.
 */
export function redact({ path, kind, stable, other }: Difference): ResponseSample {
  const plain = path === "status" || path === "header content-type"
  const secret = namesSecret(path)
  return { kind, stable: shown(stable, plain, secret), candidate: shown(other, plain, secret) }
}

function shown(leaf: Leaf | undefined, plain: boolean, secret: boolean): string {
  if (!leaf) return "absent"
  const [first = "", ...more] = leaf.value.split("\n")
  const others = more.length > 0 ? ` and ${more.length} more` : ""
  switch (leaf.type) {
    case "object":
      return "an object"
    case "list":
      return `a list of ${first.slice(0, longest)}${others}`
    case "null":
      return `null${others}`
    case "boolean":
      return `${first}${others}`
    case "empty":
      return "nothing"
    case "text":
      return `text of ${leaf.value.length} characters`
    default:
      if (!plain && (secret || looksSecret(first)))
        return `${leaf.type} of ${first.length} characters${others}`
      return plain ? leaf.value.slice(0, 60) : `${leaf.type} ${shape(first)}${others}`
  }
}

const shape = (text: string): string => {
  const masked = text
    .slice(0, longest)
    .replaceAll(/\p{L}/gu, "a")
    .replaceAll(/\p{N}/gu, "9")
    .replaceAll(/[^a9 .,:;_@/+-]/g, "?")
  return text.length > longest ? `${masked}…` : masked
}
