import { chmod, cp, mkdir, rm, writeFile } from "node:fs/promises"
import { join, posix, relative } from "node:path"
import { errorText } from "../../lib/error-text.ts"
import { toolsFolder } from "../../lib/release-tools.ts"
import { readDeclaration } from "./declaration.ts"
import { chooseManager, declaredIn, type Manager, managers, type Project } from "./manager-choice.ts"
import type { ManagerStore, StoredManager } from "./manager-store.ts"

export type ManagerRequest = {
  readonly tree: string
  /** The paths of the commit's files. */
  readonly files: readonly string[]
  /** The application's folder in the tree; absent: the tree itself. */
  readonly folder?: string | undefined
  readonly command: string
  readonly variables: Readonly<Record<string, string>>
  readonly node: string
}

/** The package manager of the project in `folder`, where "." is the tree's top. */
type Provided = {
  readonly manager: Manager
  readonly folder: string
  /** A string is the path of a committed release in the tree. */
  readonly program: StoredManager | string
  readonly usesPlugAndPlay: boolean
}

export type PackageManagers = {
  readonly provided: readonly Provided[]
  /** Lines for the build's log. */
  readonly notes: readonly string[]
  /** Why a manager is missing. The build may not need it, or find the server's own. */
  readonly problems: ReadonlyMap<Manager, string>
}

/** A repository's examples and fixtures may name many versions; the projects nearest to its top count. */
const maxProjects = 4

/** Finds the projects of a commit that use pnpm or Yarn, and the version for each. */
export async function packageManagersFor(
  request: ManagerRequest,
  store: ManagerStore,
  signal: AbortSignal,
): Promise<PackageManagers> {
  const provided: Provided[] = []
  const notes: string[] = []
  const problems = new Map<Manager, string>()
  for (const manager of ["pnpm", "yarn"] as const) {
    if (request.variables[managers[manager].variable] === "system") continue
    for (const [folder, project] of await projectsOf(manager, request)) {
      const choice = chooseManager(manager, project, request.node)
      const where = folder === "." ? "" : ` in ${folder}`
      try {
        const program =
          choice.kind === "npm"
            ? await store.get(choice.name, choice.range, signal)
            : posix.join(folder, choice.path)
        const usesPlugAndPlay = !/^nodeLinker: *["']?(node-modules|pnpm)/m.test(project.settings ?? "")
        provided.push({ manager, folder, program, usesPlugAndPlay })
        const version = typeof program === "string" ? `from ${program}` : program.version
        notes.push(`using ${manager} ${version}${where}, because ${choice.because}`)
      } catch (error) {
        const wanted = choice.kind === "npm" ? `${choice.name}@${choice.range}` : manager
        const problem = `${wanted} could not be fetched${where}: ${errorText(error)}`
        problems.set(manager, problem)
        notes.push(problem)
        break
      }
    }
  }
  return { provided, notes, problems }
}

/** The first project also serves commands that run outside all of them. */
async function projectsOf(manager: Manager, request: ManagerRequest): Promise<ReadonlyMap<string, Project>> {
  const { tree, files, folder: application = ".", command, variables } = request
  const { lock, settings, variable } = managers[manager]
  const read = (folder: string, name: string) => readDeclaration(tree, posix.join(folder, name))
  const projectIn = async (folder: string): Promise<Project> => ({
    override: variables[variable],
    manifests: await Promise.all(upFrom(folder).map(async (at) => (await read(at, "package.json")) ?? "")),
    lock: await read(folder, lock),
    settings: await read(folder, settings),
  })
  const folders = files
    .filter((path) => /(^|\/)package\.json$/.test(path) && !/(^|\/)node_modules\//.test(path))
    .map(posix.dirname)
    .sort((a, b) => upFrom(a).length - upFrom(b).length)
  const [projects, paths] = [new Map<string, Project>(), new Set(files)]
  const callsIt = new RegExp(`\\b(${programsOf[manager].join("|")})(?![\\w.-])`)
  let isCalled = callsIt.test(command)
  for (const folder of new Set([...upFrom(application).filter((at) => folders.includes(at)), ...folders])) {
    if (projects.size === maxProjects) break
    const manifest = (await read(folder, "package.json")) ?? ""
    const { exact, range } = declaredIn(manifest, manager)
    const isMember = upFrom(folder).some((at) => projects.has(at) || paths.has(posix.join(at, lock)))
    if (paths.has(posix.join(folder, lock)) || (!isMember && (exact ?? range) !== undefined))
      projects.set(folder, await projectIn(folder))
    isCalled ||= (folder === "." || folder === application) && callsIt.test(manifest)
  }
  if (projects.size === 0 && (isCalled || variables[variable])) projects.set(".", await projectIn("."))
  return projects
}

const upFrom = (folder: string): readonly string[] =>
  folder === "." ? [folder] : [folder, ...upFrom(posix.dirname(folder))]

const programsOf = { pnpm: ["pnpm", "pnpx"], yarn: ["yarn", "yarnpkg"] } as const

/** Copies the managers into `parent`, for the projects in `tree`. Returns the folder of their programs. */
export async function installManagers(
  provided: readonly Provided[],
  parent: string,
  tree: string,
): Promise<string> {
  const tools = join(parent, toolsFolder)
  const bin = join(tools, "bin")
  await rm(tools, { recursive: true, force: true })
  await mkdir(bin, { recursive: true })
  for (const [manager, projects] of Map.groupBy(provided, ({ manager }) => manager)) {
    const copies = new Map(
      projects.flatMap(({ program }) =>
        typeof program === "string" ? [] : [[program.version, program.folder]],
      ),
    )
    for (const [version, folder] of copies)
      await cp(folder, join(tools, `${manager}-${version}`), { recursive: true, verbatimSymlinks: true })
    for (const name of programsOf[manager]) {
      await writeFile(join(bin, name), launcher(name, projects, relative(tools, tree)))
      await chmod(join(bin, name), 0o755)
    }
  }
  for (const folder of [tools, bin]) await chmod(folder, 0o755)
  return bin
}

/** A script that runs the version of the project that it is called in. It has no absolute paths. */
function launcher(name: string, projects: readonly Provided[], tree: string): string {
  const start = ({ manager, program, usesPlugAndPlay }: Provided): string => {
    const file =
      typeof program === "string"
        ? `node "$tree"/${quoted(program)}`
        : `"$tools/${manager}-${program.version}/node_modules/.bin/${name}"`
    return `${manager === "pnpm" ? pnpmSettings : usesPlugAndPlay ? localCache : ""}exec ${file} "$@"`
  }
  const cases = projects
    .toSorted((a, b) => upFrom(b.folder).length - upFrom(a.folder).length)
    .map(
      (project) =>
        `"$tree"/${project.folder === "." ? "" : quoted(`${project.folder}/`)}*) ${start(project)} ;;`,
    )
  return [
    "#!/bin/sh",
    'tools=$(cd "$(dirname "$0")/.." && pwd -P)',
    `tree=$(cd "$tools"/${quoted(tree)} && pwd -P)`,
    'case "$(pwd -P)/" in',
    ...cases,
    ...projects.slice(0, 1).map((project) => `*) ${start(project)} ;;`),
    "esac\n",
  ].join("\n")
}

/** Since version 11, pnpm installs again before a script if the project has moved, as every release has. */
const pnpmSettings = "export pnpm_config_verify_deps_before_run=false; "
/** Plug'n'Play loads packages from Yarn's cache, which must therefore be in the artifact. */
const localCache = '[ -n "$YARN_NODE_LINKER" ] || export YARN_ENABLE_GLOBAL_CACHE=false; '

const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`
