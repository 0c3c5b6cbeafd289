import { Type } from "typebox"
import { hostName, maybe, name, named, strict } from "./values.ts"

export const HostsSchema = Type.Union([hostName, Type.Array(hostName, { minItems: 1, maxItems: 100 })])

export const PathsSchema = named(
  "^(?=.{2,200}$)(/(?!\\.+(/|$))[A-Za-z0-9_.~-]+){1,20}$",
  "a path such as /api, without a final slash or a wildcard",
  Type.Union([name, Type.Object({ app: name, region: maybe(name), strip: maybe(Type.Boolean()) }, strict)]),
  { maxProperties: 50 },
)

export const PasswordSchema = Type.String({
  pattern: "^[A-Z][A-Z0-9_]{0,200}$",
  description: "the name of a secret such as SANDBOX_PASSWORD, and not the password itself",
})
