import type { Install } from "./plan.ts"
import type { Project } from "./project.ts"

const lockFiles: readonly (readonly [file: string, manager: string])[] = [
  ["package-lock.json", "npm"],
  ["npm-shrinkwrap.json", "npm"],
  ["yarn.lock", "yarn"],
  ["pnpm-lock.yaml", "pnpm"],
  ["bun.lock", "bun"],
  ["bun.lockb", "bun"],
]

/** `declared` is the `packageManager` field of package.json, which outranks a stray lock file. */
export function packageManagerOf(project: Project, declared: string = ""): Install {
  const locked = lockFiles.flatMap(([file, manager]) => (project.files.includes(file) ? [manager] : []))
  const manager = /^(npm|pnpm|yarn|bun)@/.exec(declared)?.[1] ?? locked[0] ?? "npm"
  const isModernYarn =
    manager === "yarn" && (/^yarn@(?!1\.)/.test(declared) || project.files.includes(".yarnrc.yml"))
  return { manager, isLocked: locked.includes(manager), isModernYarn }
}

export const lockFileNotes = ({ manager, isLocked }: Install): readonly string[] =>
  isLocked
    ? []
    : [
        `there is no lock file, so each build installs the latest versions; run ${manager} install and commit it`,
      ]
