import { type TSchema, Type } from "typebox"
import { dataFolder } from "../core/model/data-folder.ts"
import { httpToken } from "../core/model/http-token.ts"
import { maxima } from "../core/model/maxima.ts"
import { routerNames } from "../core/model/routers.ts"
import { composeNamePattern } from "../ports/compose-schemas.ts"
import {
  amountPattern,
  durationPattern,
  leastBareBytes,
  memoryPattern,
  perMinutePattern,
  sharePattern,
} from "./units.ts"

export const strict = { additionalProperties: false }
/** Keys that begin with x- hold values for YAML aliases, as in Compose files. */
export const extensible = { ...strict, patternProperties: { "^x-": {} } }
export const maybe = <T extends TSchema>(type: T) => Type.Optional(type)

export const name = Type.String({
  pattern: "^[a-z][a-z0-9-]{0,39}$",
  description: "a name of lowercase letters, digits and - that starts with a letter",
})
/** Among bare numbers, only 0 is the same in all units. */
export const duration = Type.Unsafe<string | number>({
  type: ["string", "number"],
  pattern: durationPattern,
  minimum: 0,
  maximum: 0,
  description: "a duration such as 30s, 5m, 1h30m",
})
export const share = Type.String({ pattern: sharePattern, description: "a percentage such as 5%" })
/** A bare number below 1 could be a fraction or a percentage. */
export const weight = Type.Unsafe<string | number>({
  type: ["string", "number"],
  pattern: sharePattern,
  minimum: 1,
  maximum: 100,
  description: "a percentage such as 5%",
})
export const amount = Type.String({
  pattern: amountPattern,
  description: "an amount with its unit: 10% (relative), 0.2pp, 20ms, 300MB",
})
export const perMinute = Type.String({
  pattern: perMinutePattern,
  description: "a positive rate per minute such as 5/min",
})
export const surge = Type.Object(
  { budget: duration, then: maybe(Type.Union([Type.Literal("release"), Type.Literal("approve")])) },
  strict,
)
export const drift = Type.Union([Type.Literal("replace"), Type.Literal("report")])
export const memory = Type.Unsafe<string | number>({
  type: ["string", "number"],
  pattern: memoryPattern,
  minimum: leastBareBytes,
  description: "an amount of memory such as 256MB",
})
/** NUL terminates arguments and environment variables. */
const withoutNul = "^[^\\u0000]*$"
/** The reader passes a bare number as its source text. */
export const asWritten = Type.Unsafe<string>({
  type: ["string", "number", "boolean"],
  maxLength: maxima.variable,
  pattern: withoutNul,
  description: 'a string, number or boolean (use "" for an empty value)',
})
const port = "([0-9]{1,4}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])"
export const listen = Type.Unsafe<string | number>({
  type: ["string", "integer"],
  minimum: 1,
  maximum: 65_535,
  pattern: `^(([0-9.]+|localhost|\\*)?:)?${port}$`,
  description: "a port such as 8101, or an address such as 127.0.0.1:8101",
})
/** Letters of any script; they are compared in their ASCII form. */
export const hostName = Type.String({
  pattern: "^(?=.{1,253}$)(\\*\\.)?[\\p{L}\\p{M}\\p{N}_-]{1,63}(\\.[\\p{L}\\p{M}\\p{N}_-]{1,63})*$",
  description: "a host name such as shop.example.com or *.example.com, without a scheme, port or path",
})
export const pathPattern = Type.String({
  pattern: "^[/*][!-~]{0,300}$",
  description: "a path such as /once/*, where * matches any text",
})
/** A mirrored copy must not carry a user's credentials. */
export const harmlessHeader = Type.String({
  pattern: "^(?!(authorization|cookie|proxy-authorization|x-api-key)$)[a-z0-9][a-z0-9-]{0,60}$",
  description: "a lowercase header name other than authorization, cookie, proxy-authorization and x-api-key",
})
export const headerName = Type.String({
  pattern: httpToken,
  description: "a cookie or header name (letters, digits, - and _)",
})
/** The keys that identify users, exactly as requests carry them. */
export const first = Type.Array(
  Type.String({ pattern: "^[!-~]{1,100}$", description: "up to 100 printable characters without spaces" }),
  { minItems: 1, maxItems: 500, uniqueItems: true },
)
export const selection = Type.Union([Type.Literal("hash"), Type.Literal("sha256")], {
  description: "the function that assigns clients to releases: hash, or sha256 to match HAProxy",
})
export const webhook = Type.String({
  pattern: "^(https?://|[a-z][a-z0-9-]{0,39}$)",
  description: "an HTTP or HTTPS URL, or the name of a webhook stored on the server",
})
export const mailAddress = Type.String({
  maxLength: 254,
  pattern: "^[A-Za-z0-9.!#$%&'*+/=?^_`{|}~-]+@[A-Za-z0-9-]+(\\.[A-Za-z0-9-]+)*$",
  description: "an email address such as team@example.com",
})
export const folder = Type.String({
  pattern: dataFolder,
  description: "a folder inside the application such as data or public/uploads",
})
export const command = Type.String({
  minLength: 1,
  maxLength: 10_000,
  pattern: withoutNul,
  description: "a command without NUL characters",
})
export const composeName = Type.String({
  pattern: composeNamePattern,
  description: "the name of a service of the Compose file such as api",
})
export const positiveInteger = Type.Integer({ minimum: 1, maximum: maxima.instances })
/** A map whose keys are names of the author's choice, in this form; other keys are errors. */
export const named = <T extends TSchema>(form: string, description: string, value: T, more: object = {}) =>
  Type.Record(Type.String({ pattern: form }), value, { ...strict, description, ...more })
/** Probes in a row. */
export const times = Type.Integer({ minimum: 1, maximum: 1_000 })
export const verdict = Type.Union(["ok", "worse", "unsure", "nodata"].map((kind) => Type.Literal(kind)))
const actions = ["advance", "extend", "hold", "halt", "rollback"]
export const action = Type.Union(actions.map((kind) => Type.Literal(kind)))
export const ruleAction = Type.Union([...actions, "restrict"].map((kind) => Type.Literal(kind)))
export const autonomy = Type.Union(["dry-run", "manual", "auto"].map((kind) => Type.Literal(kind)))
export const network = Type.Union([Type.Literal("none"), Type.Literal("allowed")], {
  description: "network access for the build: none or allowed",
})
export const router = Type.Union(
  routerNames.map((name) => Type.Literal(name)),
  {
    description:
      "the router that serves traffic: the built-in router, HAProxy 2.6 or later, a Kubernetes Gateway, or an AWS Application Load Balancer",
  },
)
export const strategy = Type.Union(
  ["immutable", "blue-green", "one-at-a-time", "canary", "recreate"].map((kind) => Type.Literal(kind)),
)
