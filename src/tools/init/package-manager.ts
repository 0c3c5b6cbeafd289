import type { Project } from "./project.ts"

type PackageManager = { readonly manager: string; readonly install: string; readonly isLocked: boolean }

const lockFiles: readonly (readonly [file: string, manager: string])[] = [
  ["package-lock.json", "npm"],
  ["npm-shrinkwrap.json", "npm"],
  ["yarn.lock", "yarn"],
  ["pnpm-lock.yaml", "pnpm"],
  ["bun.lock", "bun"],
  ["bun.lockb", "bun"],
]

/** `declared` is the `packageManager` field of package.json, which outranks a stray lock file. */
export function packageManagerOf(project: Project, declared: string = ""): PackageManager {
  const locked = lockFiles.flatMap(([file, manager]) => (project.files.includes(file) ? [manager] : []))
  const manager = /^(npm|pnpm|yarn|bun)@/.exec(declared)?.[1] ?? locked[0] ?? "npm"
  const isLocked = locked.includes(manager)
  if (manager === "npm") return { manager, isLocked, install: isLocked ? "npm ci" : "npm install" }
  // Plug'n'Play keeps packages in a cache outside the artifact.
  if (manager === "yarn" && (/^yarn@(?!1\.)/.test(declared) || project.files.includes(".yarnrc.yml")))
    return {
      manager,
      isLocked,
      install: `YARN_NODE_LINKER=node-modules yarn install --${isLocked ? "" : "no-"}immutable`,
    }
  return { manager, isLocked, install: `${manager} install${isLocked ? " --frozen-lockfile" : ""}` }
}

export const lockFileNotes = ({ manager, isLocked }: PackageManager): readonly string[] =>
  isLocked
    ? []
    : [
        `there is no lock file, so each build installs the latest versions; run ${manager} install and commit it`,
      ]
