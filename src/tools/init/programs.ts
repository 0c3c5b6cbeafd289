import { shellPath } from "../../core/model/shell.ts"
import { packagePrograms } from "./node-project.ts"
import type { Project } from "./project.ts"

const maxPrograms = 4

/** Other scripts, such as deploy.sh, are never run on a guess. */
const startScript = /^(bin\/|scripts\/)?(start|run|serve|server|web|app)(\.sh)?$/

/** Generators name the launcher after the application: script/shop beside lib/Shop.pm, or bin/shop beside src/shop. */
function isLauncher(file: string, { files }: Project): boolean {
  const plain = (name: string): string => name.toLowerCase().replaceAll(/[-_]|\.\w+$/g, "")
  const name = /^(?:bin|scripts?)\/([\w-]+)$/.exec(file)?.[1]
  const modules = new Set(files.flatMap((path) => /^(?:lib|src)\/([^/]+)/.exec(path)?.[1] ?? []).map(plain))
  return name !== undefined && modules.size === 1 && modules.has(plain(name))
}

const interpreters: readonly (readonly [file: RegExp, command: string])[] = [
  [/^(\w+\/)?[^/]+\.[jw]ar$/, "java -jar"],
  [/^(app|server|main)\.py$/, "python3"],
  [/^(app|server|main)\.rb$/, "ruby"],
  [/^(app|server|main)\.pl$/, "perl"],
  [/^(server|app|index|main)\.[cm]?js$/, "node"],
]

/** Commands that may start a project that names none. Only a trial run can tell whether one does. */
export function programsOf(project: Project): readonly string[] {
  const { files } = project
  return [
    ...files
      .filter(
        (file) => (startScript.test(file) || isLauncher(file, project)) && project.kindOf(file) !== "plain",
      )
      .map((file) => shellPath(`./${file}`)),
    ...files
      .filter((file) => /^(bin\/)?[^/]+$/.test(file) && project.kindOf(file) === "binary")
      .map((file) => shellPath(`./${file}`)),
    ...interpreters.flatMap(([pattern, command]) =>
      files.filter((file) => pattern.test(file)).map((file) => `${command} ${shellPath(file)}`),
    ),
    ...packagePrograms(project),
  ]
    .filter((command, at, all) => all.indexOf(command) === at)
    .slice(0, maxPrograms)
}
