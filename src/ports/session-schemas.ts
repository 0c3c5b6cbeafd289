import { Type } from "typebox"
import { maxInputBytes } from "../core/model/session.ts"

const strict = { additionalProperties: false }
const cells = Type.Integer({ minimum: 1, maximum: 65_535 })
const count = Type.Integer({ minimum: 0 })

export const Terminal = Type.Object(
  { rows: cells, columns: cells, term: Type.String({ pattern: "^[\\w.+-]{1,60}$" }) },
  strict,
)

export const SessionFields = Type.Object({ stdin: Type.Boolean(), terminal: Type.Optional(Terminal) }, strict)

const data = Type.String({ maxLength: (maxInputBytes / 3) * 4, pattern: "^[A-Za-z0-9+/]*={0,2}$" })

export const SessionRequestBody = Type.Object(
  {
    cursor: Type.Optional(count),
    input: Type.Optional(Type.Object({ index: count, data, end: Type.Boolean() }, strict)),
    size: Type.Optional(Type.Object({ rows: cells, columns: cells }, strict)),
    cancel: Type.Optional(Type.Boolean()),
  },
  strict,
)
