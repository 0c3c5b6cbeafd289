import { Type } from "typebox"
import { portInside } from "../../../ports/containers.ts"
import { Manifest } from "./manifest.ts"
import type { KubernetesObject } from "./objects.ts"
import type { Report } from "./report.ts"

type Texts = Readonly<Record<string, string>>
const Texts = Type.Record(Type.String(), Type.String())

/** Written by Kubernetes and its tools for the old workload alone. */
const generated = /^(kubectl\.kubernetes\.io\/|(rollouts-)?pod-template-hash$|checksum\/|flagger-id$)/

/**
 * The labels and annotations for `run.pod`. Labels in `selectedBy` are left out, because the old Service
 * would otherwise send traffic to every new pod. `moved`: the port that the application no longer listens on.
 */
export function podMetadataOf(
  template: Manifest,
  selectedBy: ReadonlySet<string>,
  moved: number | undefined,
  report: Report,
): { readonly labels?: Texts; readonly annotations?: Texts } {
  const [labels, annotations] = (["labels", "annotations"] as const).map((field) => {
    const path = `metadata.${field}`
    const entries = Object.entries(template.take(path, Texts) ?? {}).filter(([name]) => !generated.test(name))
    return entries.flatMap(([name, value]): readonly (readonly [string, string])[] => {
      const what = `${template.at(path)}.${name}`
      if (field === "labels" && selectedBy.has(name)) {
        report.dropped(
          what,
          "the old workload's Service selects by it; add it to run.pod.labels once that Service is gone",
        )
        return []
      }
      report.mapped(what, `run.pod.${field}`)
      return [[name, name === "prometheus.io/port" && value === String(moved) ? String(portInside) : value]]
    })
  })
  return {
    ...(labels?.length ? { labels: Object.fromEntries(labels) } : {}),
    ...(annotations?.length ? { annotations: Object.fromEntries(annotations) } : {}),
  }
}

/** The names of the labels by which a workload, or one of the Services among `objects`, selects its pods. */
export function selectedLabels(
  workload: Manifest,
  objects: readonly KubernetesObject[],
): ReadonlySet<string> {
  const labels = workload.peek("spec.template.metadata.labels", Texts) ?? {}
  const ofServices = objects
    .filter(({ kind }) => kind === "Service")
    .map((service) => Object.entries(new Manifest(service).peek("spec.selector", Texts) ?? {}))
    .filter((selector) => selector.every(([name, value]) => generated.test(name) || labels[name] === value))
  const expressions = workload.peek(
    "spec.selector.matchExpressions",
    Type.Array(Type.Object({ key: Type.String() })),
  )
  return new Set([
    ...Object.keys(workload.peek("spec.selector.matchLabels", Texts) ?? {}),
    ...(expressions ?? []).map(({ key }) => key),
    ...ofServices.flat().map(([name]) => name),
  ])
}
