import { httpMetrics } from "../core/model/http-metrics.ts"
import type { MetricPolicy, Policy } from "../core/model/policy.ts"
import { signalNames, signalsFrom } from "../core/model/signal-table.ts"
import { isBlanket } from "../core/responses/accepted.ts"
import { isDenied } from "../core/responses/copied.ts"
import { acceptedIn, writtenEntries } from "./accept.ts"
import { longForm } from "./pins.ts"
import type { File, Pins } from "./schema.ts"
import { countsEndpoints } from "./signals.ts"

/** `pin`: the key that an administrator pins to allow the setting. */
export type Weakening = {
  readonly path: readonly (string | number)[]
  readonly setting: string
  readonly pin: string
}

/** A pinned value is the administrator's own choice. */
export const inFile = (pin: string, pinned: unknown, setting: string | false): readonly Weakening[] =>
  setting && pinned === undefined ? [{ path: pin.split("."), setting, pin }] : []

/** The settings of a file that make the analysis less strict than the default one, unless the server pins them. */
export const weakenings = (file: File, pins: Pins, policy: Policy): readonly Weakening[] => [
  ...(pins.signals === undefined ? ofSignals(file) : []),
  ...(acceptedIn(pins) === undefined ? ofAcceptedChanges(file) : []),
  ...(pins.responses?.rehearse &&
  pins.responses.deny === undefined &&
  isDenied(file.responses?.deny ?? [], "/")
    ? [
        {
          path: ["responses", "deny"],
          setting: "denying the front page to rehearsals",
          pin: "responses.deny",
        },
      ]
    : []),
  ...(pins.judge === undefined && policy.judge
    ? [{ path: ["judge"], setting: "the Kayenta judge", pin: "judge" }]
    : []),
  ...ofMetrics(file, pins, policy),
  ...ofRouter(file, pins),
]

function ofSignals({ signals = {} }: File): readonly Weakening[] {
  if (signals === "none") return [{ path: ["signals"], setting: "`signals: none`", pin: "signals" }]
  return [...signalNames, "history" as const, "usage" as const]
    .filter((name) => signals[name] === false)
    .map((name) => ({ path: ["signals", name], setting: `\`signals.${name}: false\``, pin: "signals" }))
}

function ofRouter({ router }: File, { signals, router: pinned }: Pins): readonly Weakening[] {
  const needsEndpoints =
    typeof signals === "object" && signalsFrom("requests", "inspection").some((name) => signals[name])
  return needsEndpoints && pinned === undefined && !countsEndpoints(router)
    ? [{ path: ["router"], setting: "a router that lacks a pinned signal", pin: "router" }]
    : []
}

const ofAcceptedChanges = (file: File): readonly Weakening[] =>
  writtenEntries(file).flatMap(({ entry, key, path }) =>
    isBlanket(entry) ? { path, setting: `accepting every change of "${entry}"`, pin: key } : [],
  )

function ofMetrics({ metrics }: File, pins: Pins, policy: Policy): readonly Weakening[] {
  const [own, pinned] = [longForm(metrics), longForm(pins.metrics)]
  const dropsDefaults = own.http === false && pinned.http === undefined
  const replaced = policy.metrics.filter(
    (metric) => own.list?.[metric.name] && !pinned.list?.[metric.name] && !isAsStrictAsDefault(metric),
  )
  return [
    ...(dropsDefaults
      ? [{ path: ["metrics"], setting: "turning off the default metrics", pin: "metrics.http" }]
      : []),
    // Without the default metrics, their names are free.
    ...(pinned.http === false ? [] : replaced).map(({ name }) => ({
      path: ["metrics", "list", name],
      setting: `this definition of ${name}`,
      pin: `metrics.list.${name}`,
    })),
  ]
}

/** A metric replaces the default metric or the signal of the same name; any other one only adds to the analysis. */
function isAsStrictAsDefault(metric: MetricPolicy): boolean {
  const usual = httpMetrics.find(({ name }) => name === metric.name)
  if (!usual) return !signalNames.some((name) => name === metric.name)
  return (
    metric.source.type === usual.source.type &&
    (["kind", "worse", "quantile", "per"] as const).every((key) => metric[key] === usual[key]) &&
    (metric.critical || !usual.critical) &&
    metric.tolerateRatio <= usual.tolerateRatio &&
    metric.tolerateDelta <= usual.tolerateDelta
  )
}
