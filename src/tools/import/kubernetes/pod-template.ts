import { Type } from "typebox"
import { portInside } from "../../../ports/containers.ts"
import { environmentOf } from "./environment.ts"
import { healthCheckOf, type Port } from "./health-check.ts"
import type { Manifest } from "./manifest.ts"
import type { KubernetesObject } from "./objects.ts"
import { podFieldsOf, reportPorts } from "./pod-fields.ts"
import { durationText } from "./quantity.ts"
import type { Report } from "./report.ts"
import { resourcesOf } from "./resources.ts"
import { startCommandOf } from "./start-command.ts"

export type PodTemplate = {
  readonly start: string
  readonly run: object
  /** The port that receives traffic; undefined for a worker. */
  readonly port: number | undefined
}

export type PodOptions = {
  readonly app: string
  readonly objects: readonly KubernetesObject[]
  /** The names of the labels by which the workload and its Services select their pods. */
  readonly selectedBy: ReadonlySet<string>
  /** The command of the image, where the manifest names none. */
  readonly start: string | undefined
  /** The container that receives traffic; by default the one that the pod names, or the first. */
  readonly container: string | undefined
  /** The Service's target port, by number or name. */
  readonly servicePort: string | number | undefined
}

const Ports = Type.Array(
  Type.Object({
    name: Type.Optional(Type.String()),
    containerPort: Type.Integer({ minimum: 1, maximum: 65_535 }),
    protocol: Type.Optional(Type.String()),
  }),
)
const Annotations = Type.Record(Type.String(), Type.String())

/** Takes what an instance needs from `spec.template`. */
export function podTemplateOf(template: Manifest, options: PodOptions, report: Report): PodTemplate {
  const { app, objects } = options
  const spec = template.part("spec")
  const container = chosenContainer(template, options.container)
  const image = container.take("image", Type.String())
  if (image !== undefined)
    report.mapped(
      `${container.at("image")} ${image}`,
      `build.by: ci: each commit waits until CI reports its image with: immunity release ${app} --image ${repositoryOf(image)}@sha256:… --commit …`,
    )
  const port = portOf(container, options.servicePort, report)
  // In containers every instance listens on the same port, so most applications need no change.
  const moved = port && port.number !== portInside ? port.number : undefined
  const { env, assignments, references } = environmentOf(container, { app, port: moved, objects }, report)
  const start = startCommandOf(container, { given: options.start, port: moved, assignments }, report)
  if (moved !== undefined && !start.includes("$PORT"))
    report.changed(
      `${container.at("ports")} ${moved}`,
      `an instance must listen on $PORT, which is ${portInside} in a container; neither its command nor its variables name ${moved}`,
    )
  const health = healthCheckOf(container, port, report)
  const resources = resourcesOf(container, report)
  const grace = spec.take("terminationGracePeriodSeconds", Type.Integer({ minimum: 0 })) ?? 30
  reportPorts(template, container, moved, report)
  const pod = podFieldsOf(
    template,
    { app, container, image, references, selectedBy: options.selectedBy, moved },
    report,
  )
  return {
    start,
    port: port?.number,
    run: {
      health,
      drain: durationText(grace),
      ...resources,
      ...(Object.keys(env).length > 0 ? { env } : {}),
      ...(pod ? { pod } : {}),
    },
  }
}

function chosenContainer(template: Manifest, wanted: string | undefined): Manifest {
  const containers = template.parts("spec.containers")
  const [first] = containers
  if (!first) throw new Error(`${template.at("spec.containers")} is absent: a pod needs a container; add one`)
  const { "kubectl.kubernetes.io/default-container": usual } =
    template.peek("metadata.annotations", Annotations) ?? {}
  const named = wanted ?? usual
  const found = containers.find(({ name }) => name === named)
  if (found) return found
  if (wanted === undefined) return containers.find((container) => container.has("ports")) ?? first
  throw new Error(
    `--container ${wanted} is not in ${template.at("spec.containers")}: ${containers.map(({ name }) => name).join(", ")}`,
  )
}

/** The port of the Service, else one with a usual name, else the first. */
function portOf(container: Manifest, wanted: string | number | undefined, report: Report): Port | undefined {
  const at = container.at("ports")
  const all = (container.take("ports", Ports) ?? []).map(
    ({ name = "", containerPort, protocol = "TCP" }) => ({
      name,
      number: containerPort,
      protocol,
    }),
  )
  const ports = all.filter(({ protocol }) => protocol === "TCP")
  const chosen =
    ports.find(({ name, number }) => name === wanted || number === Number(wanted)) ??
    ports.find(({ name }) => /^(http|web)/.test(name)) ??
    ports[0]
  for (const port of all)
    if (port !== chosen)
      report.dropped(
        `${at} ${[port.name, port.number, port.protocol].filter((part) => part !== "").join(" ")}`,
        "an instance has one port for traffic, and METRICS_PORT for metrics",
      )
  return chosen
}

/** `registry:5000/team/web:1.2@sha256:…` → `registry:5000/team/web`. */
const repositoryOf = (image: string): string => image.replace(/@.*$/, "").replace(/:[^/:]*$/, "")
