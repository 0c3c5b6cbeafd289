import { posix } from "node:path"
import { type Static, Type } from "typebox"
import { Value } from "typebox/value"
import type { Found } from "./found.ts"
import { healthPath, listening } from "./listening.ts"
import { packageManagerOf } from "./package-manager.ts"
import { parseProcfile } from "./procfile.ts"
import type { Project } from "./project.ts"
import { sourceOf } from "./source.ts"
import { publicVariables, setting, staticOutput } from "./static-project.ts"

const words = Type.Record(Type.String(), Type.String())
const Package = Type.Partial(
  Type.Object({
    packageManager: Type.String(),
    main: Type.String(),
    bin: Type.Union([Type.String(), words]),
    scripts: words,
    dependencies: words,
    devDependencies: words,
  }),
)
type Package = Static<typeof Package>

const compound = /[;&|<>`]|\$\(/

/** Programs that run a project's file, or that exist without being installed with it. */
const onEveryMachine = /^(node|npm|npx|yarn|pnpm|bun|bunx|deno|sh|bash|env|exec|export|python3?)$/

const frontendPackages: readonly string[] = [
  "next",
  "nuxt",
  "astro",
  "react-dom",
  "vue",
  "svelte",
  "preact",
  "solid-js",
  "lit",
  "@angular/core",
]

/** `given`: a command from a Procfile or the user, which takes precedence over the package's. */
export function nodeProject(project: Project, given?: string): Found | undefined {
  const output = readPackage(project)
  if (!output) return undefined
  const declared = startOf(project, output, given)
  const packages = { ...output.dependencies, ...output.devDependencies }
  const site =
    given === undefined && output.scripts?.build ? staticOutput(project, packages, declared) : undefined
  const program =
    declared === undefined || site !== undefined ? undefined : programOf(project, output, declared)
  const { build, dependent } = buildOf(project, output, program ?? {})
  const common = {
    by: "package.json",
    build,
    buildConfig: output.scripts?.build ? publicVariables(project) : [],
    adapt: (command: string): string => withInstalledPrograms(viaNpm(command, output)),
    notes: dependent,
  }
  if (site !== undefined)
    return { ...common, start: { static: site }, env: {}, health: "/healthz", isFrontend: true }
  if (!program) return undefined
  const listener = listening(program.command, program.source)
  return {
    ...common,
    start: listener.start,
    env: listener.env,
    health: healthPath(program.isOwn ? (program.source ?? "") : ""),
    writable: "next" in packages ? nextCaches(project) : [],
    isFrontend: frontendPackages.some((name) => name in packages),
    doubts: listener.doubts,
  }
}

/** How to install a project's packages and run its `build` script. */
export function nodeBuild(project: Project): Partial<Found> | undefined {
  const manifest = readPackage(project)
  if (!manifest) return undefined
  const { build, dependent: notes } = buildOf(project, manifest, {})
  const packages = { ...manifest.dependencies, ...manifest.devDependencies }
  return {
    build,
    notes,
    buildConfig: manifest.scripts?.build ? publicVariables(project) : [],
    adapt: (command) => withInstalledPrograms(viaNpm(command, manifest)),
    isFrontend: frontendPackages.some((name) => name in packages),
  }
}

/** The package's own programs, or those of its dependencies if it only wraps a published application. */
export function packagePrograms(project: Project): readonly string[] {
  const { bin, main, dependencies = {} } = readPackage(project) ?? {}
  const own = [...(typeof bin === "string" ? [bin] : Object.values(bin ?? {})), main ?? []]
    .flat()
    .filter((file) => /^[\w./-]+$/.test(file) && project.files.includes(posix.normalize(file)))
  if (own.length > 0) return own.map((file) => `node ${posix.normalize(file)}`)
  return Object.keys(dependencies)
    .flatMap((name) => {
      const installed = readPackage(project, `node_modules/${name}/package.json`)
      const usual = name.split("/").at(-1) ?? name
      if (!installed || typeof installed.bin === "string") return [usual]
      return Object.keys(installed.bin ?? {}).slice(0, 1)
    })
    .filter((name) => /^\w[\w.-]*$/.test(name))
}

function startOf(project: Project, manifest: Package, given: string | undefined): string | undefined {
  const script = manifest.scripts?.start
  if (given === undefined)
    return script === undefined ? ownProgram(project, manifest) : resolved(script, manifest, "start")
  return compound.test(given) ? withInstalledPrograms(viaNpm(given, manifest)) : resolved(given, manifest, "")
}

/** Next.js writes optimized images to `cache` and regenerated pages to `server`. */
const nextCaches = (project: Project): readonly string[] =>
  ["cache", "server"].map((name) => posix.join(setting(project, "next", "distDir") ?? ".next", name))

/** pnpm and Yarn may try to download or install something first, and a release is read-only. */
const viaNpm = (command: string, { scripts = {} }: Package): string =>
  command.replaceAll(/(?<=^|&& )(?:pnpm|yarn)(?: run)? ([\w:.-]+)(?=$| &&)/g, (text, name: string) =>
    name in scripts ? `npm run ${name}` : text,
  )

/** Procfile commands expect the programs of dependencies on the PATH. */
const withInstalledPrograms = (command: string): string =>
  onEveryMachine.test(command.split(" ")[0] ?? "") && !compound.test(command)
    ? command
    : `export PATH="$PWD/node_modules/.bin:$PATH"; ${command}`

function readPackage(project: Project, file = "package.json"): Package | undefined {
  try {
    const output: unknown = JSON.parse((project.read(file) ?? "").replace(/^\uFEFF/, ""))
    return Value.Check(Package, output) ? output : undefined
  } catch {
    return undefined
  }
}

/** The file that starts the server, where no script names one. */
function ownProgram(project: Project, { main, bin }: Package): string | undefined {
  const named = [...(typeof bin === "string" ? [bin] : Object.values(bin ?? {})), main]
  const usual = ["server", "app", "index", "main"].flatMap((name) => [`${name}.js`, `src/${name}.js`])
  const file = [...named, ...usual]
    .map((name) => name?.replace(/^\.\//, ""))
    .find((name) => name !== undefined && /\blisten\(/.test(project.read(name) ?? ""))
  return file === undefined ? undefined : `node ${file}`
}

/** The command behind a script; `npm run` with its name where the script has several commands. */
function resolved(script: string, output: Package, name: string, depth = 0): string {
  const other = script.match(/^(?:npm(?: run| run-script)?|yarn(?: run)?|pnpm(?: run)?) ([\w:.-]+)$/)?.[1]
  const next = other === undefined ? undefined : output.scripts?.[other]
  if (other !== undefined && next !== undefined && depth < 5) return resolved(next, output, other, depth + 1)
  if (compound.test(script) || output.scripts?.[`pre${name}`] !== undefined) return `npm run ${name}`
  return script
    .trim()
    .replace(/^cross-env\s+/, "")
    .replace(/(^|\s)nodemon\s+(?=[\w./])/, "$1node ")
    .replace(/(^|\s)node\s+--watch\s+/, "$1node ")
}

type Program = {
  readonly command: string
  /** The project's file that the command runs, where it names one. */
  readonly file: string | undefined
  /** The package that provides the command, where it is a dependency. */
  readonly from: string | undefined
  readonly isOwn: boolean
  readonly source: string | undefined
}

function programOf(project: Project, output: Package, command: string): Program {
  const [, settings = "", program = "", rest = ""] =
    command.match(/^((?:[A-Za-z_]\w*=\S*\s+)*)(\S+)([\s\S]*)$/) ?? []
  const words = [program, ...rest.split(/\s+/)].map((word) => word.replace(/^\.\//, ""))
  const file = words.flatMap((word) => fileNamed(project, word))[0]
  if (onEveryMachine.test(program) || program.includes("/")) {
    const source = sourceOf(project, project.files)
    return { command, file, from: undefined, isOwn: true, source }
  }
  const from = packageOf(project, output, program)
  const theirs = from && sourceOf(project, project.installed(`node_modules/${from}`))
  const ours = file === undefined ? "" : sourceOf(project, project.files)
  return {
    command: `${settings}node_modules/.bin/${program}${rest}`,
    file,
    from: from ?? program,
    isOwn: file !== undefined,
    source: theirs === undefined ? undefined : `${theirs}\n${ours}`,
  }
}

const fileNamed = (project: Project, word: string): readonly string[] =>
  ["", ".js", "/index.js"]
    .map((end) => `${word}${end}`)
    .filter((path) => /\.[cm]?[jt]sx?$|^[\w/-]+$/.test(path) && project.read(path) !== undefined)

/** The dependency that provides a command. */
function packageOf(project: Project, output: Package, program: string): string | undefined {
  return Object.keys({ ...output.dependencies, ...output.devDependencies }).find((name) => {
    const bin = readPackage(project, `node_modules/${name}/package.json`)?.bin
    return typeof bin === "string" ? name.split("/").at(-1) === program : program in (bin ?? {})
  })
}

function buildOf(
  project: Project,
  output: Package,
  { command = "", file, from }: Partial<Program>,
): { readonly build: string | undefined; readonly dependent: readonly string[] } {
  const { scripts = {}, dependencies = {}, devDependencies = {} } = output
  // A committed build needs no build step; a server that runs from sources may still need its pages built.
  const isBuilt = file !== undefined && /^(dist|build|out|lib)\//.test(file) && project.files.includes(file)
  const builds = !isBuilt && scripts.build !== undefined
  const { release, processes } = parseProcfile(project.read("Procfile"))
  // Compound commands, migrations and workers may need any of the dependencies.
  const all =
    builds ||
    release !== undefined ||
    processes.length > 0 ||
    compound.test(command) ||
    command.startsWith("npm run ") ||
    (from !== undefined && from in devDependencies)
  const needed = Object.keys(all ? { ...dependencies, ...devDependencies } : dependencies)
  const { manager, install, isLocked } = packageManagerOf(project, output.packageManager)
  const steps: string[] = []
  const notes: string[] = []
  if (needed.length > 0) {
    const isNpm = manager === "npm"
    // The script `prepare` builds packages and sets up git hooks, often with development tools.
    const before =
      isNpm && scripts.prepare !== undefined && (builds || isBuilt)
        ? "npm pkg delete scripts.prepare && "
        : ""
    const only = isNpm && !all && (scripts.prepare === undefined || before !== "") ? " --omit=dev" : ""
    const whole = `${before}${install}${only}`
    steps.push(`test -d node_modules || ${before === "" ? whole : `{ ${whole}; }`}`)
    if (!isLocked)
      notes.push(
        `there is no lock file, so each build installs the latest versions; run ${manager} install and commit it`,
      )
  }
  // Yarn would look for Plug'n'Play files, which the install does not write.
  if (builds) steps.push(`${manager === "yarn" ? "npm" : manager} run build`)
  return { build: steps.length > 0 ? steps.join(" && ") : undefined, dependent: notes }
}
