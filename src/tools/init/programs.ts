import { shellQuoted } from "../../core/model/shell.ts"
import { packagePrograms } from "./node-project.ts"
import type { Project } from "./project.ts"

const maxPrograms = 4

/** Other scripts, such as deploy.sh, are never run on a guess. */
const startScript = /^(bin\/|scripts\/)?(start|run|serve|server|web|app)(\.sh)?$/

const interpreters: readonly (readonly [file: RegExp, command: string])[] = [
  [/^(\w+\/)?[^/]+\.[jw]ar$/, "java -jar"],
  [/^(app|server|main)\.py$/, "python3"],
  [/^(app|server|main)\.rb$/, "ruby"],
  [/^(app|server|main)\.pl$/, "perl"],
  [/^(server|app|index|main)\.[cm]?js$/, "node"],
]

/** Commands that may start a project that names none. Only a trial run can tell whether one does. */
export function programsOf(project: Project): readonly string[] {
  const word = (path: string): string => (/^[\w./+-]+$/.test(path) ? path : shellQuoted(path))
  const { files } = project
  return [
    ...files
      .filter((file) => startScript.test(file) && project.kindOf(file) !== "plain")
      .map((file) => word(`./${file}`)),
    ...files
      .filter((file) => /^(bin\/)?[^/]+$/.test(file) && project.kindOf(file) === "binary")
      .map((file) => word(`./${file}`)),
    ...interpreters.flatMap(([pattern, command]) =>
      files.filter((file) => pattern.test(file)).map((file) => `${command} ${word(file)}`),
    ),
    ...packagePrograms(project),
  ]
    .filter((command, at, all) => all.indexOf(command) === at)
    .slice(0, maxPrograms)
}
