import { Type } from "typebox"
import type { ReportLine } from "../../../config/report-line.ts"
import { argoStrategy } from "./argo.ts"
import { autoscalingOf } from "./autoscaler.ts"
import { deploymentStrategy } from "./deployment.ts"
import { flaggerStrategy } from "./flagger.ts"
import { Manifest } from "./manifest.ts"
import { type KubernetesObject, objectNamed, type WorkloadName, workloads } from "./objects.ts"
import { selectedLabels } from "./pod-metadata.ts"
import { podTemplateOf } from "./pod-template.ts"
import { durationText } from "./quantity.ts"
import { independentWorkloads } from "./references.ts"
import { Report } from "./report.ts"
import { reportLeft } from "./unsupported-fields.ts"

export type ImportOptions = {
  /** Which one, where there are several. */
  readonly workload?: WorkloadName | undefined
  readonly start?: string | undefined
  readonly container?: string | undefined
}

export type Imported = {
  /** The keys of an immunity.yaml. */
  readonly yaml: Readonly<Record<string, unknown>>
  readonly report: readonly ReportLine[]
}

/**
 * Converts a Deployment, a Rollout of Argo Rollouts or a Canary of Flagger, with the objects that it refers
 * to. Each field is in the report, or has the same meaning as its absence.
 */
export function importKubernetes(objects: readonly KubernetesObject[], options: ImportOptions): Imported {
  const report = new Report()
  const chosen = options.workload ?? onlyWorkload(objects)
  const main = manifestOf(objects, chosen.kind, chosen.name)
  const app = appName(chosen.name, report)
  const { manifest: owner, prefix } = ownerOfPods(main, chosen, objects)
  const servicePort = chosen.kind === "Canary" ? flaggerPort(main) : undefined
  const template = podTemplateOf(
    owner.part("spec.template"),
    {
      app,
      objects,
      selectedBy: selectedLabels(owner, objects),
      start: options.start,
      container: options.container,
      servicePort: servicePort?.target,
    },
    report,
  )
  const strategy =
    chosen.kind === "Canary"
      ? flaggerStrategy(main, objects, report)
      : chosen.kind === "Rollout"
        ? argoStrategy(main, objects, report)
        : deploymentStrategy(main, report)
  const port = servicePort?.port ?? template.port
  const { region, metrics, timeouts, autonomy } = strategy
  if (port !== undefined)
    report.mapped(
      `the port ${port}`,
      `listen: the router accepts traffic on this port on all interfaces${port < 1024 ? "; a port below 1024 requires privileges" : ""}`,
    )
  const autoscaling =
    region.strategy === "recreate" ? undefined : autoscalingOf([main, owner], objects, report)
  if (autoscaling) for (const workload of [main, owner]) workload.take("spec.replicas", Type.Integer())
  const size = autoscaling ?? { size: sizeOf(main, owner, objects, report) }
  const deadline = deadlineOf(main, owner)
  reportLeft(main, "", report)
  if (owner !== main) reportLeft(owner, prefix, report)
  return {
    yaml: {
      version: 1,
      app,
      build: { by: "ci" },
      start: template.start,
      run: template.run,
      regions: [
        {
          name: "production",
          ...(port === undefined ? {} : { listen: `:${port}` }),
          ...size,
          ...region,
          deadline,
        },
      ],
      ...(metrics ? { metrics } : {}),
      ...(timeouts ? { timeouts } : {}),
      ...(autonomy ? { autonomy } : {}),
    },
    report: report.lines,
  }
}

function onlyWorkload(objects: readonly KubernetesObject[]): WorkloadName {
  const found = independentWorkloads(objects, workloads)
  const [first] = found
  if (!first) {
    const kinds = [...new Set(objects.map(({ kind }) => kind))].join(", ") || "nothing"
    throw new Error(`it contains ${kinds}, but only these kinds can be imported: ${workloads.join(", ")}`)
  }
  if (found.length === 1) return first
  const names = found.map(({ kind, name }) => `${kind.toLowerCase()}/${name}`)
  throw new Error(`it contains ${names.join(", ")}: choose one with --workload ${names[0]}`)
}

function manifestOf(objects: readonly KubernetesObject[], kind: string, name: string): Manifest {
  const found = objectNamed(objects, kind, name)
  if (!found) throw new Error(`there is no ${kind} ${name}: add it to the file as another document`)
  return new Manifest(structuredClone(found))
}

/** The object with the pod template: the workload itself, or the Deployment that it refers to. */
function ownerOfPods(main: Manifest, { kind }: WorkloadName, objects: readonly KubernetesObject[]) {
  const field = kind === "Canary" ? "spec.targetRef" : "spec.workloadRef"
  if (kind === "Deployment" || !main.has(field)) return { manifest: main, prefix: "" }
  const owner = main.take(`${field}.kind`, Type.String()) ?? "Deployment"
  const name = main.take(`${field}.name`, Type.String()) ?? ""
  main.take(`${field}.apiVersion`, Type.String())
  if (owner !== "Deployment")
    throw new Error(`${field}.kind must be Deployment, not ${owner}: other kinds are not supported`)
  return { manifest: manifestOf(objects, owner, name), prefix: `Deployment ${name} ` }
}

function flaggerPort(canary: Manifest) {
  const port = canary.take("spec.service.port", Type.Integer({ minimum: 1, maximum: 65_535 }))
  const target = canary.take("spec.service.targetPort", Type.Union([Type.Integer(), Type.String()])) ?? port
  return { port, target }
}

/** Flagger scales its target to zero; the Deployment that serves is named `-primary`. */
function sizeOf(
  main: Manifest,
  owner: Manifest,
  objects: readonly KubernetesObject[],
  report: Report,
): number {
  const Replicas = Type.Integer({ minimum: 0 })
  const own = main.take("spec.replicas", Replicas)
  const target = owner.take("spec.replicas", Replicas)
  const primary = objectNamed(objects, "Deployment", `${owner.peek("metadata.name", Type.String())}-primary`)
  const serving =
    owner === main || !primary ? undefined : new Manifest(primary).peek("spec.replicas", Replicas)
  const replicas = own ?? (target || serving) ?? target ?? 1
  if ((own ?? target) === undefined)
    report.changed(
      "spec.replicas",
      "absent, so size: 1; if an autoscaler sets it, add that to the file as another document",
    )
  else if (replicas === 0) report.changed("spec.replicas 0", "size: 1, the minimum")
  else report.mapped(`spec.replicas ${replicas}`, "size; change it in immunity.yaml or with immunity scale")
  return Math.max(1, replicas)
}

function deadlineOf(main: Manifest, owner: Manifest): string {
  const Seconds = Type.Integer({ minimum: 1 })
  const own = main.take("spec.progressDeadlineSeconds", Seconds)
  const target = owner.take("spec.progressDeadlineSeconds", Seconds)
  return durationText(own ?? target ?? 600)
}

/** A name that immunity.yaml accepts. */
function appName(name: string, report: Report): string {
  const app =
    name
      .replaceAll(".", "-")
      .replace(/^[^a-z]+/, "")
      .slice(0, 40)
      .replace(/-+$/, "") || "app"
  if (app !== name)
    report.changed(`metadata.name ${name}`, `app: ${app}: a letter, then letters, digits and -, at most 40`)
  return app
}
