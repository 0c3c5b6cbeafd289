import { Type } from "typebox"
import { portInside } from "../../../ports/containers.ts"
import { applicationContainer, ownContainerFields } from "../../../ports/pod-fields.ts"
import { holdsSecret } from "./environment.ts"
import { type Manifest, shown } from "./manifest.ts"
import { podMetadataOf } from "./pod-metadata.ts"
import type { Report } from "./report.ts"
import { isUsual } from "./unsupported-fields.ts"

type Fields = Readonly<Record<string, unknown>>

export type PodFieldsOptions = {
  readonly app: string
  /** The container of the application, without the fields that have keys of their own. */
  readonly container: Manifest
  readonly image: string | undefined
  readonly selectedBy: ReadonlySet<string>
  /** The port that the application no longer listens on. */
  readonly moved: number | undefined
  /** Variables that refer to objects of the cluster. */
  readonly references: Fields
}

const Labels = Type.Record(Type.String(), Type.String())
/** Fields of the application's container that have keys of their own in immunity.yaml. */
const taken = ["name", "env", "envFrom", "ports", "lifecycle", "resources", "imagePullPolicy"]

/** Takes all fields of a pod template that have no key of their own, for `run.pod`; undefined where none is left. */
export function podFieldsOf(
  template: Manifest,
  options: PodFieldsOptions,
  report: Report,
): Fields | undefined {
  const { container, references } = options
  const spec = template.part("spec")
  const adapt = (fields: Fields, path: string): Fields =>
    adapted(fields, path, { ...options, labels: template.peek("metadata.labels", Labels) ?? {}, report })
  const containersOf = (key: string) =>
    spec
      .parts(key)
      .filter(({ path }) => path !== container.path)
      .map((one) => {
        const fields = one.takeOthers([], isUsual)
        const { image, ...rest } = fields
        report.mapped(`${one.path} ${image ?? ""}`.trim(), `run.pod.${key}`)
        // Without an image it runs that of the release, as it did.
        return adapt(image === options.image ? rest : fields, one.path)
      })
  const [initContainers, beside] = [containersOf("initContainers"), containersOf("containers")]
  const own = {
    ...container.takeOthers([...taken, ...Object.keys(ownContainerFields)], isUsual),
    ...nested(container, "lifecycle", ["preStop"]),
    ...nested(container, "resources", []),
  }
  const { serviceAccount: _older, ...rest } = spec.takeOthers(
    ["containers", "initContainers", "restartPolicy"],
    isUsual,
  )
  for (const [at, fields, to] of [
    [container, own, `run.pod.containers[${applicationContainer}]`],
    [spec, rest, "run.pod"],
  ] as const)
    for (const [key, value] of Object.entries(fields))
      report.mapped(`${at.at(key)} ${shown(value)}`, `${to}.${key}`)
  const app = adapt({ ...own, ...references }, container.path)
  const containers = [
    ...(Object.keys(app).length > 0 ? [{ name: applicationContainer, ...app }] : []),
    ...beside,
  ]
  const pod = {
    ...adapt(rest, spec.path),
    ...(initContainers.length > 0 ? { initContainers } : {}),
    ...(containers.length > 0 ? { containers } : {}),
    ...podMetadataOf(template, options.selectedBy, options.moved, report),
  }
  if (Object.keys(pod).length === 0) return undefined
  report.changed(
    "run.pod",
    "requires --pod-fields on immunity serve or the agent; referenced objects must exist in the pods' namespace",
  )
  if (!("securityContext" in own))
    report.changed(
      container.at("securityContext"),
      `none: the root of the application is read-only${"securityContext" in rest ? "" : ", and its user is 60600"}; securityContext: {} of ${applicationContainer} in run.pod leaves both to the image`,
    )
  return pod
}

const nested = (container: Manifest, key: string, kept: readonly string[]): Fields => {
  const fields = container.part(key).takeOthers(kept, isUsual)
  return Object.keys(fields).length > 0 ? { [key]: fields } : {}
}

type Adapting = PodFieldsOptions & {
  readonly labels: Readonly<Record<string, string>>
  readonly report: Report
}

/** Writes fields so that they mean the same in a pod of Immunity, and leaves out secrets in plain text. */
function adapted(fields: Fields, path: string, options: Adapting): Fields {
  const { container, report } = options
  const walk = (value: unknown, at: string): unknown => {
    if (Array.isArray(value))
      return value
        .filter((item) => !isSecret(item, at))
        .map((item, i) => walk(item, `${at}[${item?.name ?? i}]`))
    if (typeof value !== "object" || value === null) return value
    const inner = Object.fromEntries(
      Object.entries(value).map(([key, one]) => [
        key,
        key === "containerName" && one === container.name ? applicationContainer : walk(one, `${at}.${key}`),
      ]),
    )
    return selectsOwn(inner, options.labels) ? { ...inner, ...ownSelector(at) } : inner
  }
  const isSecret = (item: { readonly name?: unknown; readonly value?: unknown } | null, at: string) => {
    const { name, value } = item ?? {}
    if (typeof name !== "string" || typeof value !== "string" || !holdsSecret(name, value)) return false
    report.dropped(
      `${at}[${name}]`,
      "a secret, so it was omitted; store it in a Secret and reference that with valueFrom",
    )
    return true
  }
  // Pods of Immunity have labels of their own; those of other releases must not stand in the way.
  const ownSelector = (at: string) => {
    report.changed(`${at}.labelSelector`, "selects the instances of the same release")
    return {
      labelSelector: { matchLabels: { "immunity.app": options.app } },
      matchLabelKeys: ["immunity.region", "immunity.release"],
    }
  }
  return walk(fields, path) as Fields
}

/** Whether a term selects the pods of this template, as to keep them apart. */
function selectsOwn({ labelSelector }: Fields, labels: Readonly<Record<string, string>>): boolean {
  const { matchLabels = {}, matchExpressions = [] } = (labelSelector ?? {}) as {
    readonly matchLabels?: Readonly<Record<string, string>>
    readonly matchExpressions?: readonly { key: string; operator: string; values?: readonly string[] }[]
  }
  const terms = [
    ...Object.entries(matchLabels).map(([key, value]) => labels[key] === value),
    ...matchExpressions.map(
      ({ key, operator, values }) => operator === "In" && values?.includes(labels[key] ?? "") === true,
    ),
  ]
  return terms.length > 0 && terms.every((holds) => holds)
}

/** Port changes that affect communication between the application and its sidecars. */
export function reportPorts(
  template: Manifest,
  container: Manifest,
  moved: number | undefined,
  report: Report,
): void {
  const Ports = Type.Array(Type.Object({ containerPort: Type.Integer() }))
  const others = template.parts("spec.containers").filter(({ path }) => path !== container.path)
  if (others.length > 0 && moved !== undefined)
    report.changed(`the port ${moved}`, `sidecar containers reach the application at ${portInside}`)
  for (const other of others)
    if (other.peek("ports", Ports)?.some(({ containerPort }) => containerPort === portInside))
      report.changed(
        `${other.at("ports")} ${portInside}`,
        "the application uses this port; move the sidecar to another one",
      )
}
