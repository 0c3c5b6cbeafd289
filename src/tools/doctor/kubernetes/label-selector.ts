import { type Static, Type } from "typebox"
import { Labels } from "./inspector.ts"

export const LabelSelector = Type.Object({
  matchLabels: Type.Optional(Labels),
  matchExpressions: Type.Optional(
    Type.Array(
      Type.Object({
        key: Type.String(),
        operator: Type.String(),
        values: Type.Optional(Type.Array(Type.String())),
      }),
    ),
  ),
})
export type LabelSelector = Static<typeof LabelSelector>

export function selects(
  { matchLabels = {}, matchExpressions = [] }: LabelSelector,
  labels: Readonly<Record<string, string>>,
): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const isMatch = Object.hasOwn(labels, key) && (values?.includes(labels[key] ?? "") ?? true)
      return isMatch === (operator === "In" || operator === "Exists")
    })
  )
}
