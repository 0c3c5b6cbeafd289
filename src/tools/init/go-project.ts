import { dirname } from "node:path"
import type { Found } from "./found.ts"
import { healthPath, listening } from "./listening.ts"
import type { Project } from "./project.ts"
import { sourceOf } from "./source.ts"

const binary = "immunity-server"

/** `given`: a command from a Procfile, which takes precedence over the built program. */
export function goProject(project: Project, given?: string): Found | undefined {
  if (project.read("go.mod") === undefined) return undefined
  const mains = project.files.filter(
    (file) => /(?<!_test)\.go$/.test(file) && /^package main\b/m.test(project.read(file) ?? ""),
  )
  const folders = [...new Set(mains.map((file) => dirname(file)))]
  const folder = folders.includes(".") ? "." : folders[0]
  if (folder === undefined) return undefined
  const source = sourceOf(project, project.files)
  const listener = listening(given ?? `./${binary}`, source)
  const name = given?.match(/^(?:\.\/)?(?:bin\/)?([\w-]+)/)?.[0] ?? binary
  return {
    by: "go.mod",
    start: listener.start,
    env: listener.env,
    build: `PATH=$PATH:/usr/local/go/bin go build -o ${name} ${folder === "." ? "." : `./${folder}`}`,
    health: healthPath(source),
    notes: [
      ...listener.notes,
      ...(folders.length > 1 && folder !== "."
        ? [`there are several programs (${folders.join(", ")}); this builds ${folder}`]
        : []),
    ],
  }
}
