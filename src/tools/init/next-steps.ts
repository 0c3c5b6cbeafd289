import { basename } from "node:path"
import { databaseFolder } from "./folders.ts"
import { type Plan, variablesToSet } from "./plan.ts"
import { git, type Project } from "./project.ts"
import { declaredUses, externalUses, withoutDeclaredVariables } from "./variables/declarations.ts"

/** Committing the file starts the first release, so any configuration has to be in place before that. */
export function nextSteps(project: Project, app: string, plan: Plan): string {
  const {
    release,
    processes = [],
    buildConfig = [],
    variables,
    data = [],
    worker,
  } = withoutDeclaredVariables(plan)
  const [services, declares] = [
    externalUses(plan),
    declaredUses(plan).length + (plan.imageServices?.length ?? 0) > 0,
  ]
  const hasSandbox = !worker && plan.singleton?.scope !== "server" && !services.some(({ isFixed }) => isFixed)
  const mayUseServer =
    (release !== undefined && !data.some((folder) => folder.endsWith(databaseFolder))) || processes.length > 0
  const sharesData = hasSandbox && (services.length > 0 || (mayUseServer && !declares))
  const hasVariables = variablesToSet({ ...plan, services, variables }).length > 0
  // An address in one of these files would replace the service in every region.
  const existing =
    declares || plan.leftOut
      ? undefined
      : [".env.production", ".env", ".env.local"].find((name) => project.read(name) !== undefined)
  if (!hasVariables && existing === undefined && buildConfig.length === 0 && !sharesData)
    return `Next: immunity validate, commit it, immunity serve, ${adding(app)}`
  const importing = (source: string): string =>
    `immunity config import ${app} ${source} --reason "initial setup"`
  const keys =
    buildConfig.length > 0
      ? `   # the build reads ${buildConfig.join(", ")}`
      : hasVariables
        ? ""
        : "   # if it needs variables"
  const own =
    services.length > 0
      ? "the variables of a second database, which keeps the sandbox off production's"
      : "if it has a database server, a second one keeps the sandbox off production's"
  return [
    "Next:",
    "immunity validate",
    "immunity serve",
    adding(app),
    `${importing((hasVariables ? undefined : existing) ?? "production.env")}${keys}`,
    ...(sharesData ? [`${importing("sandbox.env --region sandbox")}   # ${own}`] : []),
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
