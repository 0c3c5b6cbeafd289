import { shellPath } from "../../core/model/shell.ts"
import { readPackage } from "./package-json.ts"
import type { Project } from "./project.ts"

/** Other scripts, such as deploy.sh, are never run on a guess. */
const startScript = /^(bin\/|scripts\/)?(start|run|serve|server|web|app)(\.sh)?$/
const interpreters = { py: "python3", rb: "ruby", js: "node", mjs: "node", cjs: "node" } as const

/** The command that may start a project that names none. */
export function programOf(project: Project): string | undefined {
  const { files } = project
  const script = files.find((file) => startScript.test(file) && project.isExecutable(file))
  const { bin = {} } = readPackage(project) ?? {}
  const [program] = typeof bin === "string" ? [bin] : Object.values(bin)
  const usual = Object.entries(interpreters).flatMap(([extension, command]) =>
    ["server", "app", "main", "index"].flatMap((name) =>
      files.includes(`${name}.${extension}`) ? `${command} ${name}.${extension}` : [],
    ),
  )
  return script ? `./${script}` : (usual[0] ?? (program && `node ${shellPath(program)}`))
}
