import { type Static, Type } from "typebox"

/** The views that pages, commands and API clients share. Instants are milliseconds since the epoch. */
export const maybe = <T extends Parameters<typeof Type.Optional>[0]>(type: T) => Type.Optional(type)

export const Tone = Type.Union([
  Type.Literal("ok"),
  Type.Literal("bad"),
  Type.Literal("busy"),
  Type.Literal("wait"),
  Type.Literal("none"),
])
export type Tone = Static<typeof Tone>

/** RFC 9457. */
export const Problem = Type.Object({
  type: Type.String(),
  title: Type.String(),
  status: Type.Number(),
  detail: Type.String(),
  code: Type.String(),
})
export type Problem = Static<typeof Problem>

/** The state of an application. The CLI, every page and notifications show the same one. */
export const StatusView = Type.Object({
  /** The name of the state: `Locked`. */
  word: Type.String(),
  tone: Tone,
  sentence: Type.String(),
  /** The operator's next step, or that none is needed. */
  todo: Type.String(),
  /** The rollout that explains the state. */
  rollout: maybe(Type.Number()),
})
export type StatusView = Static<typeof StatusView>
