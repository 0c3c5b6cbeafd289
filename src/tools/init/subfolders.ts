import { posix } from "node:path"
import { shellPath } from "../../core/model/shell.ts"
import { isWithin } from "../../lib/file-trees.ts"
import { type Guess, isImage, isStatic, union } from "./guess.ts"
import { exportInstalledPrograms, nodeBuild, nodeProject } from "./node-project.ts"
import { buildScriptOf, readPackage } from "./package-json.ts"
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

export const inSubshell = (folder: string | undefined, command: string | undefined): readonly string[] =>
  command === undefined
    ? []
    : [folder === undefined ? command : `(cd ${shellPath(folder)} && { ${command}; })`]

/** Turns a guess for a subfolder into one for the project that contains it. */
export function inFolder(project: Project, folder: string, found: Guess): Guess {
  const within = (path: string): string => posix.join(folder, path)
  const { start, data, writable, afterBuild = [] } = found
  const moved: Guess = {
    ...found,
    by: found.by.includes(".") ? within(found.by) : `${found.by} in ${folder}`,
    folder,
    start: typeof start === "object" && "static" in start ? { static: within(start.static) } : start,
    build: inSubshell(folder, found.build)[0],
    afterBuild: afterBuild.flatMap((step) => inSubshell(folder, step)),
    data: data?.map(within),
    writable: writable?.map(within),
  }
  if (!packagesOf(project).includes(folder) || !(isStatic(found) || found.env.NODE_ENV)) return moved
  // A package manager may install a program for the package, or once for the whole workspace.
  const bare = (command: string): string =>
    command.replace(exportInstalledPrograms, "").replaceAll(/(?<!\/)node_modules\/\.bin\//g, "")
  const built = workspaceBuild(project, [...servedFrontends(project, moved), folder])
  return {
    ...moved,
    ...built,
    buildEnv: { ...found.buildEnv, ...built.buildEnv },
    notes: [
      ...found.notes.filter((note) => !nodeBuild(below(project, folder))?.notes?.includes(note)),
      ...built.notes,
    ],
    start: typeof moved.start === "string" ? bare(moved.start) : moved.start,
    declaredStart: found.declaredStart && bare(found.declaredStart),
    release: found.release && bare(found.release),
    otherReleases: found.otherReleases?.map(bare),
    exports: {
      ...found.exports,
      PATH: `"$PWD/${folder.replaceAll(/["$`\\]/g, "\\$&")}/node_modules/.bin:$PWD/node_modules/.bin:$PATH"`,
    },
  }
}

/** The subfolders whose build the server publishes: it names their output, or they write into another folder. */
function servedFrontends(project: Project, found: Guess): readonly string[] {
  if (typeof found.start !== "string") return []
  const frontends = subprojectsOf(project).filter(
    (folder) => folder !== found.folder && buildScriptOf(readPackage(project, `${folder}/package.json`)),
  )
  const isServers = (file: string): boolean =>
    !frontends.some((folder) => file.startsWith(`${folder}/`)) && file.startsWith(found.folder ?? "")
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

const sendsIndex =
  /(sendFile|FileResponse|send_from_directory|send_static_file|ServeFile)\(.{0,100}index\.html/
const publishedFolder =
  /["'`/](public|build|dist|www|static)["'`/, ]{1,6}index\.html|(?:__dirname|[sS]tatic\w*\().{0,20}["'`/](public|www|static)["'`]/

/** A front end whose build belongs into a folder that the server publishes, but that nothing else fills. */
function copiedFrontend(
  project: Project,
  found: Guess,
): { folder: string; part: Guess; step: string } | undefined {
  const others = subprojectsOf(project).filter((folder) => folder !== found.folder)
  const base = found.folder ?? "."
  const files = project.files.filter(
    (file) => (base === "." || isWithin(file, [base])) && !isWithin(file, others),
  )
  const source = others.length > 0 && !found.isFrontend ? sourceOf(project, files) : ""
  const name = sendsIndex.test(source) ? publishedFolder.exec(source)?.slice(1).find(Boolean) : undefined
  const target = posix.join(base, name ?? "")
  if (name === undefined || project.files.includes(`${target}/index.html`)) return undefined
  for (const folder of others) {
    const part = nodeProject(below(project, folder))
    if (typeof part?.start !== "object" || !("static" in part.start)) continue
    const copy = `mkdir -p ${target} && cp -R ${posix.join(folder, part.start.static)}/. ${target}`
    return { folder, part, step: [...inSubshell(folder, part.build), copy].join(" && ") }
  }
  return undefined
}

/** Installs and builds the other folders that an application needs, unless the root's scripts do that. */
export function withSubprojects(project: Project, found: Guess): Guess {
  if (isImage(found) || found.packages) return found
  const root = readPackage(project)
  const served = servedFrontends(project, found)
  const members = packagesOf(project)
  const isRootBuilt = found.folder === undefined && /\b(npm|yarn|pnpm)\b/.test(found.build ?? "")
  const hooks = ["heroku-prebuild", "preinstall", "install", "postinstall", buildScriptOf(root) ?? ""]
  const rootScripts = isRootBuilt ? hooks.map((name) => expanded(name, root?.scripts ?? {})).join("\n") : ""
  const commands = `${typeof found.start === "string" ? found.start : ""}\n${rootScripts}`
  const [before, after]: [string[], string[]] = [[], []]
  const parts: Partial<Guess>[] = []
  for (const folder of subprojectsOf(project).filter((one) => one !== found.folder)) {
    const part = nodeBuild(below(project, folder))
    const mention = new RegExp(`(?<![\\w-])${RegExp.escape(folder)}(?![\\w.:-])`)
    if (part?.build === undefined || !(served.includes(folder) || mention.test(commands))) continue
    parts.push(part)
    const isInScripts = mention.test(rootScripts)
    const isInstalled =
      members.includes(folder) ||
      (isInScripts && /\b(install|npm (i|ci)|yarn( --|$| &&))\b/m.test(rootScripts))
    const isBuilt = (isInScripts || members.includes(folder)) && /\bbuild\b/.test(rootScripts)
    const [, install, build] =
      /^(?:(.*?)(?: && |$))??(\w+ run (?:build|heroku-postbuild))?$/.exec(part.build) ?? []
    if (!isInstalled) before.push(...inSubshell(folder, install))
    if (!isBuilt) (members.includes(folder) ? after : before).push(...inSubshell(folder, build))
  }
  const copied =
    parts.length === 0 && typeof found.start === "string" ? copiedFrontend(project, found) : undefined
  if (copied) {
    parts.push(copied.part)
    after.push(copied.step)
  }
  if (parts.length === 0) return found
  // The guard of the first step must not swallow the failure of one before it.
  const own = found.build === undefined ? [] : [before.length > 0 ? `{ ${found.build}; }` : found.build]
  return {
    ...found,
    build: [...before, ...own, ...after].join(" && "),
    buildEnv: Object.assign({}, ...parts.map((part) => part.buildEnv), found.buildEnv),
    buildConfig: union(found.buildConfig, ...parts.map((part) => part.buildConfig)),
    isFrontend: found.isFrontend || parts.some((part) => part.isFrontend),
    packages: copied ? [copied.folder] : served,
  }
}

/** A script's text, with that of each script that it names. */
const expanded = (name: string, scripts: Readonly<Record<string, string>>): string =>
  [
    scripts[name] ?? "",
    ...(scripts[name]?.split(/\s+/) ?? []).map((word) => (word === name ? "" : (scripts[word] ?? ""))),
  ].join("\n")
