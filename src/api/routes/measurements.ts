import type { Static } from "typebox"
import { shortCommit } from "../../core/model/ids.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { Instant } from "../../core/model/time.ts"
import type { Application, Instance } from "../../core/state/application.ts"
import type { Pushed, PushedValue } from "../../ports/inbox.ts"
import type { Api } from "../api.ts"
import { commands } from "../contract/commands.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import type { ProblemCode } from "../problems.ts"
import { stateOf } from "./reads.ts"
import { routeOf } from "./route.ts"

type Measured = Static<typeof commands.measure.body>["measurements"][number]

/**
 * How far instances' clocks may be ahead, in milliseconds; measurements older than the second limit match no
 * interval.
 */
const maxAhead = 30_000
const maxBehind = 5 * 60_000

/** Accepts measurements from instances. All measurements of a request are kept, or none. */
export function measurementRoute(api: Api, parts: ApiParts): void {
  api.route({
    ...routeOf(commands.measure),
    handler: async ({ params: { app }, body: { measurements } }, reply) => {
      const state = stateOf(parts, app)
      if (parts.engine.follows(app))
        throw new ApiError(
          "not-leader",
          "another control plane manages this application; push measurements to that one",
        )
      const now = parts.clock.now()
      const kept = parts.inbox.accept(app, readMeasured(state, measurements, now), now)
      if (kept === "full")
        throw new ApiError(
          "too-many",
          "the measurement buffer of this application is full; aggregate over a few seconds instead of pushing every event",
        )
      return reply.code(202).send({ ok: true, ...kept })
    },
  })
}

/**
 * Checks every measurement against the known instances and the metrics of their policies. Throws on the first
 * wrong one.
 */
export function readMeasured(
  state: Application,
  measurements: readonly Measured[],
  now: Instant,
): readonly Pushed[] {
  return measurements.map((measured, i) => {
    const refuse = (code: ProblemCode, message: string) =>
      new ApiError(code, `measurements/${i}: ${message}; the whole request was discarded`)
    const instance = instanceOf(state, measured.instance)
    if (!instance)
      throw refuse(
        "unknown-instance",
        `${state.app} has no instance ${measured.instance} (IMMUNITY_INSTANCE)`,
      )
    if (!instance.release.startsWith(measured.release))
      throw refuse(
        "wrong-release",
        `${instance.id} runs ${shortCommit(instance.release)}, not ${measured.release.slice(0, 12)}; send the values of its own IMMUNITY_INSTANCE and IMMUNITY_RELEASE`,
      )
    const definitions = pushedMetrics(state, instance)
    const metric = definitions.find(({ name }) => name === measured.metric)
    if (!metric) {
      const names = definitions.map(({ name }) => name).join(", ") || "none"
      throw refuse(
        "unknown-metric",
        `${measured.metric} is not a metric with source: push; push metrics: ${names}`,
      )
    }
    const pushedValue = pushedValueOf(measured, metric.kind)
    if (!pushedValue)
      throw refuse(
        "wrong-shape",
        `${metric.name} is of kind ${metric.kind} and expects ${shapes[metric.kind]}`,
      )
    const at = timeOf(measured)
    if (at !== undefined && (Number.isNaN(at) || at > now + maxAhead || at < now - maxBehind))
      throw refuse(
        "wrong-time",
        `time ${JSON.stringify(measured.time)} is not within the last 5 minutes (server time: ${new Date(now).toISOString()}); correct the clock or omit time`,
      )
    return { instance: instance.id, metric: metric.name, at, pushed: pushedValue }
  })
}

const instanceOf = (state: Application, id: string): Instance | undefined =>
  state.regions.flatMap(({ instances }) => Object.values(instances)).find((known) => known.id === id)

/** The metrics of the instance's own rollout, and of an active one that may use it as baseline. */
function pushedMetrics(state: Application, instance: Instance): readonly MetricPolicy[] {
  const rollouts = [instance.pool, ...state.regions.map(({ active }) => active)]
  const metrics = rollouts.flatMap((number) =>
    number === undefined ? [] : (state.rollouts[number]?.policy.metrics ?? []),
  )
  const pushed = metrics.filter(({ source }) => source.type === "push")
  return [...new Map(pushed.map((metric) => [metric.name, metric])).values()]
}

const shapes: Readonly<Record<MetricPolicy["kind"], string>> = {
  gauge: "value: the current level",
  events: "value: the number of events since this instance's last push, as an integer",
  "error-proportion": "total and bad: requests since this instance's last push, bad ≤ total",
  "latency-quantile": "latencies: a list of milliseconds",
  answers: "no pushed data: responses are compared by mirroring",
}

function pushedValueOf(
  { value, total, bad, latencies }: Measured,
  kind: MetricPolicy["kind"],
): PushedValue | undefined {
  const given = [value, total, bad, latencies].filter((one) => one !== undefined).length
  switch (kind) {
    case "gauge":
      return value !== undefined && given === 1 ? { kind: "gauge", value } : undefined
    case "events":
      return value !== undefined && given === 1 && Number.isInteger(value) && value >= 0
        ? { kind: "events", events: value }
        : undefined
    case "error-proportion":
      return total !== undefined && bad !== undefined && given === 2 && bad <= total
        ? { kind: "proportion", total, bad }
        : undefined
    case "latency-quantile":
      return latencies !== undefined && given === 1 ? { kind: "latencies", latencies } : undefined
    case "answers":
      return undefined
  }
}

/** Milliseconds since 1970, or a date; NaN when it is neither. */
const timeOf = ({ time }: Measured): Instant | undefined =>
  typeof time === "string" ? Date.parse(time) : time
