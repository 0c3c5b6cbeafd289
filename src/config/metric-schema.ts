import { type Static, Type } from "typebox"
import { amount, maybe, strict } from "./values.ts"

/** A metric of `metrics.list`. */
export const MetricSchema = Type.Object(
  {
    source: maybe(Type.String()),
    endpoint: maybe(Type.String({ maxLength: 300 })),
    kind: maybe(
      Type.Union(
        ["error-proportion", "latency-quantile", "events", "gauge"].map((kind) => Type.Literal(kind)),
      ),
    ),
    query: maybe(Type.String()),
    bad: maybe(Type.String()),
    unit: maybe(Type.Union([Type.Literal("ms"), Type.Literal("s"), Type.Literal("bytes")])),
    q: maybe(Type.Number({ exclusiveMinimum: 0, exclusiveMaximum: 1 })),
    worse: maybe(Type.Union([Type.Literal("up"), Type.Literal("down")])),
    per: maybe(
      Type.Literal("time", {
        description: "time: count events per unit of time instead of per request, as for queue jobs",
      }),
    ),
    critical: maybe(Type.Boolean()),
    tolerate: maybe(Type.Union([amount, Type.Array(amount)])),
    max: maybe(Type.Union([amount, Type.Number({ minimum: 0 })])),
    min: maybe(Type.Union([amount, Type.Number({ minimum: 0 })])),
  },
  strict,
)

export type MetricFile = Static<typeof MetricSchema>
