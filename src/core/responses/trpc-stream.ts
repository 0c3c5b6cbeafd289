/** A value with placeholders, and for each its key (null for the value itself), its type and the ID of its lines. */
type Encoded = readonly [value: readonly unknown[], ...parts: readonly unknown[]]

/** `wrapper`: what superjson put around the line. */
type Line = { readonly status: unknown; readonly payload: unknown; readonly wrapper: object | undefined }

const promise = { type: 0, fulfilled: 0, rejected: 1 }
const iterable = { yielded: 1, failed: 2 }
const maxDepth = 12

/**
 * The results in the lines of tRPC's `httpBatchStreamLink`, as a batch that is not streamed lists them. A result that
 * has not arrived is undefined, and so is the list for any other format.
 */
export function trpcResults(records: readonly unknown[]): readonly unknown[] | undefined {
  const [first, ...rest] = records
  const isWrapped = isObject(first) && "json" in first
  const unwrapped = (record: unknown): unknown => (isWrapped && isObject(record) ? record.json : record)
  const head = unwrapped(first)
  if (!isObject(head) || !isEncoded(head[0]) || !Object.values(head).every(isEncoded)) return undefined
  const lines = new Map<unknown, Line[]>()
  for (const record of rest) {
    const line = unwrapped(record)
    if (!Array.isArray(line)) return undefined
    const [id, status, payload] = line
    const own = lines.get(id) ?? []
    own.push({ status, payload, wrapper: isWrapped && isObject(record) ? record : undefined })
    lines.set(id, own)
  }
  return Object.values(head).map((encoded) => resultOf(encoded, lines))
}

/** Each line is used once, so that references cannot multiply the work. */
function resultOf(root: unknown, lines: Map<unknown, readonly Line[]>): unknown {
  let hasFailed = false
  let isPending = false
  const decoded = (encoded: unknown, depth: number): unknown => {
    if (!isEncoded(encoded) || depth > maxDepth) return undefined
    let [[value], ...parts] = encoded
    for (const [key, type, id] of parts.filter((part) => Array.isArray(part))) {
      const own = lines.get(id) ?? []
      lines.delete(id)
      const isPromise = type === promise.type
      hasFailed ||= own.some(({ status }) => status === (isPromise ? promise.rejected : iterable.failed))
      isPending ||= own.length === 0
      const values = own
        .filter(({ status }) => status === (isPromise ? promise.fulfilled : iterable.yielded))
        .map(({ payload }) => decoded(payload, depth + 1))
      const json = isPromise ? values[0] : values
      const part = key === "data" && own[0]?.wrapper ? { ...own[0].wrapper, json } : json
      if (key === null) value = part
      else if (Array.isArray(value) && typeof key === "number") value[key] = part
      else if (isObject(value) && typeof key === "string") value[key] = part
    }
    return value
  }
  const result = decoded(root, 0)
  return hasFailed ? { error: true } : isPending ? undefined : result
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value)

const isEncoded = (value: unknown): value is Encoded =>
  Array.isArray(value) && Array.isArray(value[0]) && value[0].length <= 1
