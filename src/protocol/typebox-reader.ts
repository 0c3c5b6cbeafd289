import type { Static, TSchema } from "typebox"
import { Value } from "typebox/value"
import { RpcError } from "./errors.ts"
import type { Reader } from "./readers.ts"

/** Returns valid values unchanged. Its errors never quote a value, since requests may hold secrets. */
export const checked =
  <S extends TSchema>(schema: S): Reader<Static<S>> =>
  (value, path) => {
    if (Value.Check(schema, value)) return value
    const [first] = Value.Errors(schema, value)
    const where = `${path && `/${path}`}${first?.instancePath ?? ""}` || "/"
    throw new RpcError("invalid", `${where} ${first?.message ?? "is malformed"}`)
  }
