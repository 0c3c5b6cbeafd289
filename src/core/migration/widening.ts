const unlimited = Number.POSITIVE_INFINITY

const integerBytes: ReadonlyMap<string, number> = new Map([
  ["smallint", 2],
  ["int", 4],
  ["integer", 4],
  ["bigint", 8],
])

/** Whether a column of the type `now` accepts every value of the type `old`, and returns it as it was. */
export function isWidened(old: string, now: string): boolean {
  const [from, to] = [rangeOf(old), rangeOf(now)]
  return from !== undefined && from.family === to?.family && from.size <= to.size
}

function rangeOf(type: string): { readonly family: string; readonly size: number } | undefined {
  const [, name = "", size, scale = "0"] = /^([a-z ]+?) ?(?:\((\d+)(?:, ?(\d+))?\))?$/.exec(type) ?? []
  const bytes = integerBytes.get(name)
  if (bytes !== undefined) return { family: "integer", size: bytes }
  if (["text", "varchar", "character varying"].includes(name))
    return { family: "text", size: size === undefined ? unlimited : Number(size) }
  // With another scale, values are rounded and printed differently.
  const isDecimal = ["numeric", "decimal"].includes(name) && size !== undefined
  return isDecimal ? { family: `decimal ${scale}`, size: Number(size) } : undefined
}
