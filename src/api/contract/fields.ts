import { type Static, Type } from "typebox"
import { maxima } from "../../core/model/maxima.ts"

export const strict = { additionalProperties: false }
export const reason = Type.String({
  minLength: 1,
  maxLength: maxima.reason,
  title: "why",
  description: "the reason (saved to the audit log)",
})
export const region = Type.Optional(Type.String({ maxLength: 100, description: "only this region" }))
export const Name = Type.String({
  pattern: "^[a-z][a-z0-9-]{0,39}$",
  description: "a name of lowercase letters, digits and hyphens that starts with a letter",
})
export const Yaml = Type.String({ maxLength: maxima.fileBytes })
export const Reason = Type.Object({ reason }, strict)
export const Done = Type.Object({ ok: Type.Literal(true), version: Type.Number() })
export type Done = Static<typeof Done>
export const Added = Type.Object({
  ok: Type.Literal(true),
  version: Type.Number(),
  app: Type.String(),
  /** The application existed, and now follows this source, because its former one was gone. */
  sourceChanged: Type.Optional(Type.Literal(true)),
  /** Why the application makes no progress yet. */
  warning: Type.Optional(Type.String()),
  /** How each region protects its users, and why. */
  regions: Type.Optional(Type.Array(Type.Object({ region: Type.String(), treatment: Type.String() }))),
})
export type Added = Static<typeof Added>
/** `notes`: what happens next, and what else may need a change. */
export const SourceChanged = Type.Object({ ...Done.properties, notes: Type.Array(Type.String()) })
export type SourceChanged = Static<typeof SourceChanged>
/** `until`: when the preview is removed. */
export const Previewed = Type.Object({
  ok: Type.Literal(true),
  version: Type.Number(),
  app: Type.String(),
  until: Type.Number(),
})
export type Previewed = Static<typeof Previewed>
