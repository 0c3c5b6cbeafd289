import { buildScriptOf, dependenciesOf, type Package } from "./package-json.ts"
import { lockFileNotes, packageManagerOf } from "./package-manager.ts"
import type { Plan } from "./plan.ts"
import type { Project } from "./project.ts"

export type BuildNeeds = {
  /** Whether the release runs tools that may be development dependencies. */
  readonly needsAllPackages: boolean
  /** The file that starts it is a committed result of the build. */
  readonly isBuilt?: boolean
}

/** Packages' tools build for production, but development dependencies are still installed. */
export const productionBuild = (manager: string): Plan["env"] => ({
  NODE_ENV: "production",
  // The scripts of any project may call npm.
  NPM_CONFIG_INCLUDE: "dev",
  ...(manager !== "npm" && { NPM_CONFIG_PRODUCTION: "false" }),
})

/** Installs a project's packages, and runs its build script. */
export function nodeBuildOf(
  project: Project,
  manifest: Package,
  { needsAllPackages, isBuilt = false }: BuildNeeds,
): Pick<Plan, "build" | "buildEnv" | "notes"> {
  const { scripts = {}, dependencies = {} } = manifest
  const script = isBuilt ? undefined : buildScriptOf(manifest)
  // Prisma's own hook generates a client from the commit's schema.
  const hasHook =
    "@prisma/client" in dependencies ||
    ["preinstall", "install", "postinstall"].some((name) => name in scripts)
  const all = needsAllPackages || hasHook || script !== undefined
  const packageManager = packageManagerOf(project, manifest.packageManager)
  const { manager } = packageManager
  const installs = hasHook || Object.keys(all ? dependenciesOf(manifest) : dependencies).length > 0
  const isNpm = manager === "npm"
  // The script `prepare` builds packages and sets up git hooks, often with development tools.
  const skipsPrepare = isNpm && scripts.prepare !== undefined && (script !== undefined || isBuilt)
  const omitsDev = isNpm && !all && (scripts.prepare === undefined || skipsPrepare)
  // Yarn would look for Plug'n'Play files, which the install does not write.
  const runner = manager === "yarn" ? "npm" : manager
  const steps = [
    "heroku-prebuild" in scripts && { run: "npm run heroku-prebuild" },
    // A hook may write outside node_modules, so it must run in every build.
    installs && { install: { ...packageManager, omitsDev, skipsPrepare, isCached: !hasHook } },
    script !== undefined && { run: `${runner} run ${script}` },
  ].filter((step) => step !== false)
  return {
    build: steps,
    buildEnv: script === undefined && !hasHook ? undefined : productionBuild(manager),
    notes: installs ? lockFileNotes(packageManager) : [],
  }
}
