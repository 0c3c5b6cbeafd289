import type { NewError } from "./usage.ts"

const maxNamed = 3

/** The sentence about several errors, without its full stop. */
export function describeErrors(errors: readonly NewError[]): string {
  const named = errors.slice(0, maxNamed).map(({ because }) => because)
  const others = errors.length - named.length
  return [...named, ...(others > 0 ? [`and ${others} more`] : [])].join("; ")
}
