import { posix } from "node:path"
import { installedPrograms, nodeBuild } from "./node-project.ts"
import { startScriptText, textOf } from "./node-scripts.ts"
import { buildScriptOf, readPackage } from "./package-json.ts"
import { inSubfolder, installsOf, isImage, isStatic, type Plan, type Step, union } from "./plan.ts"
import { below, type Project } from "./project.ts"
import { isTest, sourceOf } from "./source.ts"
import { packagesOf, workspaceBuild } from "./workspace.ts"

export const pythonManifest = /(^|\/)(requirements(\/\w+)?\.txt|pyproject\.toml|Pipfile)$/
const otherManifest = /(^|\/)(package\.json|go\.mod|Gemfile|composer\.json|pom\.xml|build\.gradle(\.kts)?)$/
const noApplication =
  /(^|\/)(e2e|cypress|scripts?|tools?|tooling|mobile|desktop|extension|cli|storybook|static|public|assets)(\/|$)/
export const serverName = /(^|[/_-])(back-?end|server|api)$/i

/** The folders that have their own list of dependencies, those that are named like a server first. */
export const subprojectsOf = (project: Project): readonly string[] =>
  union(
    project.files
      .filter((file) => !isTest(file) && (pythonManifest.test(file) || otherManifest.test(file)))
      .map((file) => posix.dirname(file).replace(/(^|\/)requirements$/, ""))
      .filter((folder) => /^\w[\w.-]*(\/\w[\w.-]*)?$/.test(folder) && !noApplication.test(folder)),
  ).toSorted((a, b) => Number(serverName.test(b)) - Number(serverName.test(a)))

/** Turns a guess for a subfolder into one for the project that contains it. */
export function inFolder(project: Project, folder: string, plan: Plan): Plan {
  const within = (path: string): string => posix.join(folder, path)
  const { start, data, writable, programs, sources = {} } = plan
  const moved: Plan = {
    ...plan,
    by: plan.by.includes(".") ? within(plan.by) : `${plan.by} in ${folder}`,
    folder,
    start: typeof start === "object" && "static" in start ? { static: within(start.static) } : start,
    sources: Object.fromEntries(
      Object.entries(sources).map(([key, source]) => [
        key.replace(/^(data|writable)\./, (kind) => `${kind}${folder}/`),
        source,
      ]),
    ),
    build: inSubfolder(folder, plan.build),
    afterBuild: inSubfolder(folder, plan.afterBuild),
    programs: programs?.map(within),
    data: data?.map(within),
    writable: writable?.map(within),
  }
  if (!packagesOf(project).includes(folder) || !(isStatic(plan) || plan.env.NODE_ENV)) return moved
  const built = workspaceBuild(project, [...servedFrontends(project, moved), folder])
  return {
    ...moved,
    ...built,
    buildEnv: { ...plan.buildEnv, ...built.buildEnv },
    notes: [
      ...plan.notes.filter((note) => !nodeBuild(below(project, folder))?.notes?.includes(note)),
      ...built.notes,
    ],
    // A package manager may install a program for the package, or once for the whole workspace.
    programs: moved.programs && [...moved.programs, installedPrograms],
  }
}

/** The subfolders whose build the server publishes: it names their output, or they write into another folder. */
function servedFrontends(project: Project, plan: Plan): readonly string[] {
  if (typeof plan.start !== "string") return []
  const frontends = subprojectsOf(project).filter(
    (folder) => folder !== plan.folder && buildScriptOf(readPackage(project, `${folder}/package.json`)),
  )
  const isServers = (file: string): boolean =>
    !frontends.some((folder) => file.startsWith(`${folder}/`)) && file.startsWith(plan.folder ?? "")
  const source = frontends.length > 0 ? sourceOf(project, project.files.filter(isServers)) : ""
  return frontends.filter((folder) => {
    const settings = project.files
      .filter(
        (file) => posix.dirname(file) === folder && /(package\.json|angular\.json|\.config\.\w+)$/.test(file),
      )
      .map((file) => project.read(file))
    const output = new RegExp(
      `\\b${RegExp.escape(posix.basename(folder))}["'/,\\\\ ]{1,8}(build|dist|out)\\b`,
    )
    return (
      output.test(source) ||
      /(outDir|outputDir|outputPath|BUILD_PATH|\b(cp|mv) ).{0,60}\.\.\/|\bpath:.{0,40}\.\.\//.test(
        settings.join("\n"),
      )
    )
  })
}

/** Installs and builds the other folders that an application needs, unless the root's scripts do that. */
export function withSubprojects(project: Project, plan: Plan): Plan {
  if (isImage(plan) || plan.packages) return plan
  const root = readPackage(project)
  const served = servedFrontends(project, plan)
  const members = packagesOf(project)
  const isRootBuilt =
    plan.folder === undefined &&
    (plan.env.NODE_ENV !== undefined || plan.isFrontend || installsOf(plan).length > 0)
  const hooks = ["heroku-prebuild", "preinstall", "install", "postinstall", buildScriptOf(root) ?? ""]
  const rootScripts = isRootBuilt ? hooks.map((name) => textOf(name, root?.scripts ?? {})).join("\n") : ""
  const commands = `${typeof plan.start === "string" ? plan.start : ""}\n${plan.folder ? "" : startScriptText(root)}\n${rootScripts}`
  const [before, after]: [Step[], Step[]] = [[], []]
  const parts: Partial<Plan>[] = []
  for (const folder of subprojectsOf(project).filter((one) => one !== plan.folder)) {
    const part = nodeBuild(below(project, folder))
    const mention = new RegExp(`(?<![\\w-])${RegExp.escape(folder)}(?![\\w.:-])`)
    if (!part?.build?.length || !(served.includes(folder) || mention.test(commands))) continue
    parts.push(part)
    const isInScripts = mention.test(rootScripts)
    const isInstalled =
      members.includes(folder) ||
      (isInScripts && /\b(install|npm (i|ci)|yarn( --|$| &&))\b/m.test(rootScripts))
    const isBuilt = (isInScripts || members.includes(folder)) && /\bbuild\b/.test(rootScripts)
    const steps = inSubfolder(folder, part.build)
    if (!isInstalled) before.push(...steps.filter((step) => "install" in step))
    if (!isBuilt) (members.includes(folder) ? after : before).push(...steps.filter((step) => "run" in step))
  }
  if (parts.length === 0) return plan
  return {
    ...plan,
    build: [...before, ...(plan.build ?? []), ...after],
    buildEnv: Object.assign({}, ...parts.map((part) => part.buildEnv), plan.buildEnv),
    buildConfig: union(plan.buildConfig, ...parts.map((part) => part.buildConfig)),
    isFrontend: plan.isFrontend || parts.some((part) => part.isFrontend),
    packages: served,
  }
}
