import type { SchemaError } from "./explain.ts"

/**
 * A value that fits no form of a union has errors from all of them. Keeps those of the form that was most likely
 * meant; all stay if no form has the value's type.
 */
export function ofIntendedForms(errors: readonly SchemaError[]): readonly SchemaError[] {
  const unions = errors.filter(({ keyword }) => keyword === "anyOf")
  // Inner unions come first, so that only their remaining errors count against an outer form.
  return unions
    .toSorted((a, b) => b.schemaPath.length - a.schemaPath.length)
    .reduce(withoutOtherForms, errors)
}

function withoutOtherForms(errors: readonly SchemaError[], union: SchemaError): readonly SchemaError[] {
  const prefix = `${union.schemaPath}/anyOf/`
  const isInside = ({ schemaPath, instancePath }: SchemaError): boolean =>
    schemaPath.startsWith(prefix) && `${instancePath}/`.startsWith(`${union.instancePath}/`)
  const forms = Map.groupBy(
    errors.filter(isInside),
    ({ schemaPath }) => schemaPath.slice(prefix.length).split("/")[0],
  )
  const [intended] = [...forms.values()]
    .filter((form) => !form.some((error) => isWrongKind(error, union.instancePath)))
    .toSorted((a, b) => distance(a, union.instancePath) - distance(b, union.instancePath))
  return intended ? errors.filter((error) => !isInside(error) || intended.includes(error)) : errors
}

const isWrongKind = ({ keyword, instancePath }: SchemaError, at: string): boolean =>
  instancePath === at && ["type", "const", "anyOf"].includes(keyword)

/** A wrong word in a key such as `type` weighs more than any number of missing or unknown keys. */
function distance(form: readonly SchemaError[], at: string): number {
  const weights = form.map((error) => {
    if (error.keyword === "const" && error.instancePath === `${at}/type`) return 1_000
    if (error.instancePath !== at) return 0
    if (error.keyword === "required") return error.params.requiredProperties.length
    return error.keyword === "additionalProperties" ? error.params.additionalProperties.length : 0
  })
  return weights.reduce((sum: number, weight) => sum + weight, 0)
}
