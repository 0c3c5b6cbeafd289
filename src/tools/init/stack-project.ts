import type { Found } from "./found.ts"
import { healthPath, listening } from "./listening.ts"
import { nodeBuild } from "./node-project.ts"
import type { Project } from "./project.ts"
import { pythonProject } from "./python-project.ts"
import { isTest, sourceOf } from "./source.ts"
import type { Marker, Stack } from "./stacks.ts"

/** Applies the first stack that the project matches. `given`: a command that takes precedence over the stack's. */
export function stackProject(stacks: readonly Stack[], project: Project, given?: string): Found | undefined {
  for (const stack of stacks) {
    const marker = markerOf(stack, project)
    if (marker) return apply(stack, marker, project, given)
  }
  return undefined
}

/** The file nearest to the top of the project. */
function markerOf({ file: path, text, beside }: Stack, project: Project): Marker | undefined {
  if (beside !== undefined && !project.files.includes(beside)) return undefined
  const depth = (file: string): number => file.split("/").length
  const files = project.files.filter((file) => path.test(file) && !isTest(file))
  for (const file of files.toSorted((a, b) => depth(a) - depth(b))) {
    const match = text ? text.exec(project.read(file) ?? "") : []
    if (match) return { file, name: match.slice(1).find(Boolean) ?? "" }
  }
  return undefined
}

function apply(stack: Stack, marker: Marker, project: Project, given: string | undefined): Found {
  const { name, file, text, beside, packages, build, start, notes = [], env, ...keys } = stack
  const command = (of: Stack["start"]): string => (typeof of === "string" ? of : of(marker, given))
  const source = sourceOf(project, project.files)
  const own = given ?? command(start)
  const installed: Partial<Found> =
    (packages === "python" ? pythonProject(project, own) : packages === "node" ? nodeBuild(project) : {}) ??
    {}
  const readsOwnPort = given !== undefined || /^\.\/\S+$/.test(own)
  const listener = readsOwnPort ? listening(installed.adapt?.(own) ?? own, source) : undefined
  return {
    health: healthPath(source),
    ...installed,
    ...keys,
    by: name,
    start: packages === "python" && installed.start ? installed.start : (listener?.start ?? own),
    env: { ...installed.env, ...listener?.env, ...env },
    build: [installed.build, build && command(build)].filter(Boolean).join(" && ") || undefined,
    notes: [
      ...(installed.notes ?? []),
      ...notes.flatMap((note) => (note.unless?.test(source) ? [] : note.text)),
    ],
    doubts: listener?.doubts,
  }
}
