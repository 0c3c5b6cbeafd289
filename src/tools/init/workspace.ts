import { dirname } from "node:path"
import { shellPath, shellQuoted } from "../../core/model/shell.ts"
import { membersOf } from "../../providers/source/unused-folders.ts"
import { productionBuild } from "./node-build.ts"
import { dependenciesOf, readPackage } from "./package-json.ts"
import { lockFileNotes, packageManagerOf } from "./package-manager.ts"
import type { Plan } from "./plan.ts"
import type { Project } from "./project.ts"

/** The folders of the packages of an npm, pnpm or Yarn workspace. */
export const packagesOf = (project: Project): readonly string[] =>
  membersOf(project.files.filter((file) => file.endsWith("/package.json")).map(dirname), project.read)

/** The packages that these use, and then themselves, in the order in which they must be built. */
function withDependencies(project: Project, folders: readonly string[]): readonly string[] {
  const manifests = new Map(packagesOf(project).map((at) => [at, readPackage(project, `${at}/package.json`)]))
  const [visited, ordered] = [new Set<string>(), [] as string[]]
  const visit = (at: string): void => {
    if (visited.has(at)) return
    visited.add(at)
    const dependencies = dependenciesOf(manifests.get(at))
    for (const [other, manifest] of manifests)
      if (Object.hasOwn(dependencies, manifest?.name ?? "")) visit(other)
    ordered.push(at)
  }
  for (const folder of folders) visit(folder)
  return ordered
}

/** Installs the whole workspace, and builds these packages with those that they use. */
export function workspaceBuild(
  project: Project,
  folders: readonly string[],
): Pick<Plan, "build" | "buildEnv" | "packages" | "notes"> {
  const packageManager = packageManagerOf(project, readPackage(project)?.packageManager)
  const { manager } = packageManager
  const packages = withDependencies(project, folders)
  const builds = packages.some((at) => readPackage(project, `${at}/package.json`)?.scripts?.build)
  const build =
    manager === "pnpm"
      ? `pnpm ${folders.map((at) => `--filter ${shellQuoted(`{./${at}}...`)}`).join(" ")} run build`
      : `npm run build --if-present ${packages.map((at) => `-w ${shellPath(at)}`).join(" ")}`
  return {
    build: [{ install: packageManager }, ...(builds ? [{ run: build }] : [])],
    buildEnv: productionBuild(manager),
    packages,
    notes: lockFileNotes(packageManager),
  }
}
