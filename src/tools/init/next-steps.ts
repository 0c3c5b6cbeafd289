import { execFileSync } from "node:child_process"
import { basename } from "node:path"
import { setVariableCommand } from "../../agent/diagnosis/remedy.ts"
import { databaseFolder } from "./folders.ts"
import type { Found } from "./found.ts"
import type { Project } from "./project.ts"

/** Committing the file starts the first release, so any configuration has to be in place before that. */
export function nextSteps(
  project: Project,
  app: string,
  { release, processes = [], buildConfig = [], variables = [], data = [], worker }: Found,
): string {
  const file = [".env.production", ".env", ".env.local", ".env.example"].find(
    (name) => project.read(name) !== undefined,
  )
  const migratesSharedDatabase = release !== undefined && !data.includes(databaseFolder)
  const sandboxRunsJobs = !worker && (migratesSharedDatabase || processes.length > 0)
  if (file === undefined && buildConfig.length === 0 && variables.length === 0 && !sandboxRunsJobs)
    return `Next: immunity validate, commit it, immunity serve, ${adding(app)}`
  const importing = (source: string): string =>
    `immunity config import ${app} ${source} --reason "initial setup"`
  const keys = buildConfig.length > 0 ? `the build reads ${buildConfig.join(", ")}` : "if it needs variables"
  return [
    "Next:",
    "immunity validate",
    "immunity serve",
    adding(app),
    `${importing(file?.replace(".example", "") ?? ".env")}   # ${keys}`,
    ...variables.map((name) => `${setVariableCommand(app, name)}   # required, unless you have imported it`),
    ...(sandboxRunsJobs
      ? [
          `${importing(".env.sandbox --region sandbox")}   # keeps its migrations and workers off production's database`,
        ]
      : []),
    "Commit immunity.yaml last: that starts the first release.",
  ].join("\n  ")
}

/** The command that adds this repository, with the branch that is checked out. */
function adding(app: string): string {
  const branch = git("symbolic-ref", "--short", "HEAD")
  // Without a branch main, the current branch is the default anyway.
  const isUsual =
    branch === "main" || git("rev-parse", "--verify", "--quiet", "refs/heads/main") === undefined
  const named = basename(process.cwd()) === app ? "" : ` --name ${app}`
  return `immunity app add .${named}${branch === undefined || isUsual ? "" : ` --branch ${branch}`}`
}

function git(...args: readonly string[]): string | undefined {
  try {
    return execFileSync("git", args, { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).trim()
  } catch {
    return undefined
  }
}
