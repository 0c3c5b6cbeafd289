// The router declares its messages with these instead of TypeBox, whose import would slow down its start.
import { RpcError } from "./errors.ts"

/** Returns a typed value, or throws an `invalid` error that names `path`, which is empty for a whole message. */
export type Reader<T> = (value: unknown, path: string) => T

/** The type that a reader returns. */
export type Read<R> = R extends Reader<infer T> ? T : never

type Fields = Readonly<Record<string, Reader<unknown>>>

type ObjectOf<F extends Fields> = {
  readonly [K in keyof F as undefined extends Read<F[K]> ? never : K]: Read<F[K]>
} & { readonly [K in keyof F as undefined extends Read<F[K]> ? K : never]?: Read<F[K]> }

export function fail(path: string, expected: string, found: unknown): never {
  const message = `${path || "the message"} must be ${expected}, found ${JSON.stringify(found) ?? "nothing"}`
  throw new RpcError("invalid", message)
}

export const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value)

/** Drops unknown fields, so that an older router accepts the tables of a newer agent. */
export function object<F extends Fields>(fields: F): Reader<ObjectOf<F>> {
  const entries = Object.entries(fields)
  return (value, path) => {
    if (!isRecord(value)) return fail(path, "an object", value)
    const result: Record<string, unknown> = {}
    for (const [key, read] of entries) {
      const field = read(value[key], path ? `${path}.${key}` : key)
      if (field !== undefined) result[key] = field
    }
    return result as ObjectOf<F>
  }
}

export const record =
  <T>(read: Reader<T>): Reader<Readonly<Record<string, T>>> =>
  (value, path) =>
    isRecord(value)
      ? Object.fromEntries(Object.entries(value).map(([key, item]) => [key, read(item, `${path}.${key}`)]))
      : fail(path, "an object", value)

export const list =
  <T>(read: Reader<T>): Reader<readonly T[]> =>
  (value, path) =>
    Array.isArray(value)
      ? value.map((item, index) => read(item, `${path}[${index}]`))
      : fail(path, "a list", value)

/** Reads null as absent. */
export const optional =
  <T>(read: Reader<T>): Reader<T | undefined> =>
  (value, path) =>
    value === undefined || value === null ? undefined : read(value, path)

/** Adds a check or a conversion to a reader. */
export const refined =
  <A, B>(read: Reader<A>, refine: (value: A, path: string) => B): Reader<B> =>
  (value, path) =>
    refine(read(value, path), path)

export const oneOf =
  <const T extends readonly unknown[]>(...choices: T): Reader<T[number]> =>
  (value, path) =>
    choices.find((choice) => choice === value) ?? fail(path, `one of ${choices.join(", ")}`, value)

export const string: Reader<string> = (value, path) =>
  typeof value === "string" ? value : fail(path, "a text", value)

export const matching =
  (pattern: RegExp, expected: string): Reader<string> =>
  (value, path) =>
    typeof value === "string" && pattern.test(value) ? value : fail(path, expected, value)

export const word: Reader<string> = matching(
  /^[\x21-\x7e]{1,2001}$/,
  "1 to 2001 printable characters without spaces",
)

export const number =
  (min: number, max: number): Reader<number> =>
  (value, path) =>
    typeof value === "number" && value >= min && value <= max
      ? value
      : fail(path, `a number from ${min} to ${max}`, value)

export const wholeNumber: Reader<number> = (value, path) =>
  typeof value === "number" && Number.isSafeInteger(value) && value >= 0
    ? value
    : fail(path, "a whole number", value)

export const boolean: Reader<boolean> = (value, path) =>
  typeof value === "boolean" ? value : fail(path, "true or false", value)

/** Anything but `true` counts as absent. */
export const flag: Reader<true | undefined> = (value) => value === true || undefined

/** For a message without content. */
export const nothing: Reader<undefined> = () => undefined

/** For reports of an authenticated peer that are polled too often to check each field; checks only for an object. */
export const report =
  <T extends object>(): Reader<T> =>
  (value, path) =>
    isRecord(value) ? (value as T) : fail(path, "an object", value)
