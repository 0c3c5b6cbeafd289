import { Type } from "typebox"
import { Value } from "typebox/value"
import { maxima } from "../core/model/maxima.ts"
import {
  applicationContainer,
  ownContainerFields,
  ownMetadata,
  ownPodFields,
  ownVariables,
} from "../ports/pod-fields.ts"
import type { File } from "./schema.ts"

type PodProblem = {
  readonly code: string
  readonly path: readonly (string | number)[]
  readonly message: string
}

const maxDepth = 20

/** Why fields that are passed on to Kubernetes cannot be kept with a release; undefined when they can. */
export function podProblem({ run, regions }: File): PodProblem | undefined {
  return [
    sizeProblem(run?.pod, ["run", "pod"], "run.pod"),
    ...regions.map(({ autoscale }, i) => sizeProblem(autoscale, ["regions", i, "autoscale"], "autoscale")),
  ].find((problem) => problem !== undefined)
}

function sizeProblem(value: unknown, path: PodProblem["path"], key: string): PodProblem | undefined {
  const fits = sizeWithin(value ?? {}, maxima.podBytes)
  if (fits === "deep")
    return { code: "C004", path, message: `${key} is nested deeper than ${maxDepth} levels` }
  if (fits === "large") {
    const bytes = maxima.podBytes.toLocaleString("en")
    return { code: "C001", path, message: `${key} has more than ${bytes} bytes as JSON: shorten it` }
  }
  return undefined
}

/** Stops at the limits, since aliases can repeat a part without an end. */
function sizeWithin(whole: unknown, limit: number): "fits" | "deep" | "large" {
  let bytes = 0
  const walk = (value: unknown, depth: number): "fits" | "deep" | "large" => {
    if (depth > maxDepth) return "deep"
    const inside = typeof value === "object" && value !== null ? Object.entries(value) : undefined
    bytes += inside ? (inside.length === 0 ? 2 : 1) : Buffer.byteLength(JSON.stringify(value) ?? "")
    if (bytes > limit) return "large"
    for (const [key, inner] of inside ?? []) {
      bytes += Array.isArray(value) ? 1 : Buffer.byteLength(JSON.stringify(key)) + 2
      const found = walk(inner, depth + 1)
      if (found !== "fits") return found
    }
    return "fits"
  }
  return walk(whole, 1)
}

/** Fields of `run.pod` without effect, with what decides instead. */
export function podWarnings(file: File): readonly PodProblem[] {
  const { run } = file
  const { pod } = run ?? {}
  const at = ["run", "pod"]
  const ignored = (path: PodProblem["path"], fields: object, own: Readonly<Record<string, string>>) =>
    Object.entries(own).flatMap(([name, instead]) =>
      name in fields
        ? [{ code: "C313", path: [...path, name], message: `${name} has no effect here: ${instead}` }]
        : [],
    )
  const containers = pod?.containers ?? []
  const index = containers.findIndex(({ name }) => name === applicationContainer)
  const [app, path] = [containers[index], [...at, "containers", index]]
  const variables = (app?.env ?? []).flatMap(({ name }, i) => {
    const instead = ownVariables.test(name)
      ? "it is set automatically for each instance"
      : name in (run?.env ?? {}) && "run.env already sets it"
    const message = `${name} has no effect here: ${instead}`
    return instead ? [{ code: "C313", path: [...path, "env", i, "name"], message }] : []
  })
  const metadata = (["labels", "annotations"] as const).flatMap((field) =>
    Object.keys(pod?.[field] ?? {})
      .filter((name) => ownMetadata.test(name))
      .map((name) => ({
        code: "C313",
        path: [...at, field, name],
        message: `${name} has no effect here: names that start with "immunity." are reserved`,
      })),
  )
  return [
    ...variables,
    ...metadata,
    ...ignored(at, pod ?? {}, ownPodFields),
    ...ignored(path, app ?? {}, ownContainerFields),
    ...ignored([...path, "lifecycle"], app?.lifecycle ?? {}, {
      preStop: "the router drains an instance before it is stopped",
    }),
    ...utilizationWarnings(file),
  ]
}

const PodUtilization = Type.Object({
  resource: Type.Object({ name: Type.String(), target: Type.Object({ type: Type.Literal("Utilization") }) }),
})

/** Kubernetes cannot compute the utilization of a pod in which one container lacks the request. */
function utilizationWarnings({ run, regions }: File): readonly PodProblem[] {
  const { containers = [], initContainers = [] } = run?.pod ?? {}
  const sidecars = [
    ...containers.filter(({ name }) => name !== applicationContainer),
    ...initContainers.filter((container) => "restartPolicy" in container),
  ]
  return regions.flatMap(({ autoscale }, i) =>
    (autoscale?.metrics ?? []).flatMap((metric, j) => {
      if (!Value.Check(PodUtilization, metric)) return []
      const { name } = metric.resource
      const lacking = sidecars.find(
        ({ resources }) => !(name in { ...resources?.limits, ...resources?.requests }),
      )
      const message = `this metric has no effect while the container ${lacking?.name} of run.pod requests no ${name}; add a request, or use a ContainerResource metric for the container ${applicationContainer}`
      return lacking ? [{ code: "C313", path: ["regions", i, "autoscale", "metrics", j], message }] : []
    }),
  )
}
