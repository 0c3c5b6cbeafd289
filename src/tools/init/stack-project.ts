import { listening } from "./listening.ts"
import { installedPrograms, nodeBuild, nodeFramework } from "./node-project.ts"
import type { Plan } from "./plan.ts"
import type { Project } from "./project.ts"
import { pythonProject } from "./python-project.ts"
import { healthPath } from "./routes.ts"
import { isTest, sourceOf } from "./source.ts"
import type { Marker, Stack } from "./stacks.ts"

/** Applies the first stack that the project matches. `given`: a command that takes precedence over the stack's. */
export function stackProject(stacks: readonly Stack[], project: Project, given?: string): Plan | undefined {
  for (const stack of stacks) {
    const marker = markerOf(stack, project)
    if (marker) return apply(stack, marker, project, given)
  }
  return undefined
}

/** The preferred file that is nearest to the top of the project. */
function markerOf({ file: path, text, beside, prefers }: Stack, project: Project): Marker | undefined {
  if (beside !== undefined && !project.files.includes(beside)) return undefined
  const depth = (file: string): number => file.split("/").length
  const files = project.files.filter((file) => path.test(file) && !isTest(file))
  const rank = (file: string): number =>
    depth(file) - (prefers?.test(`${file}\n${project.read(file)}`) ? files.length + 100 : 0)
  for (const file of files.toSorted((a, b) => rank(a) - rank(b))) {
    const match = text ? text.exec(project.read(file) ?? "") : []
    if (match) return { file, name: match.slice(1).find(Boolean) ?? "" }
  }
  return undefined
}

function apply(stack: Stack, marker: Marker, project: Project, given: string | undefined): Plan {
  const {
    name,
    file,
    text,
    beside,
    prefers,
    packages,
    build,
    start,
    notes = [],
    env,
    adjust,
    ...keys
  } = stack
  const command = (of: Stack["start"]): string => (typeof of === "string" ? of : of(marker, given))
  const source = sourceOf(project, project.files)
  const own = given ?? command(start)
  const installers = {
    python: () => pythonProject(project, own),
    node: () => nodeFramework(project),
    assets: () => nodeBuild(project),
  }
  const installed: Partial<Plan> = (packages && installers[packages]()) ?? {}
  const steps = [installed.build ?? [], build ? [{ run: command(build) }] : []]
  const readsOwnPort = given !== undefined || /^\.\/\S+$/.test(own)
  const listener = readsOwnPort ? listening(own, source) : undefined
  const plan: Plan = {
    health: healthPath(source),
    ...installed,
    ...keys,
    by: name,
    start: own,
    listen: listener?.listen,
    programs: installed.programs ?? (packages === "node" && given ? [installedPrograms] : undefined),
    env: { ...installed.env, ...env },
    buildEnv: { ...installed.buildEnv, ...keys.buildEnv },
    // Assets may import files from the framework's packages.
    build: (packages === "assets" ? steps.toReversed() : steps).flat(),
    notes: [
      ...(installed.notes ?? []),
      ...notes.flatMap((note) => (note.unless?.test(source) ? [] : note.text)),
    ],
    doubts: listener?.doubts,
  }
  return adjust?.(plan, project) ?? plan
}
