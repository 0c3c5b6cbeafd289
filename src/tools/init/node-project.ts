import { posix } from "node:path"
import { shellPath } from "../../core/model/shell.ts"
import type { Guess } from "./guess.ts"
import { listening } from "./listening.ts"
import { nodeBuildOf } from "./node-build.ts"
import { compound, forProduction, migrationScripts, type Steps, stepsOf, textOf } from "./node-scripts.ts"
import { buildScriptOf, dependenciesOf, type Package, readPackage } from "./package-json.ts"
import { parseProcfile } from "./procfile.ts"
import type { Project } from "./project.ts"
import { healthPath } from "./routes.ts"
import { sourceOf } from "./source.ts"
import { publicVariables, setting, staticOutput } from "./static-project.ts"

/** Programs that run a project's file, or that exist without being installed with it. */
const onEveryMachine = /^(node|npm|npx|yarn|pnpm|bun|bunx|deno|sh|bash|env|exec|export|python3?)$/

const frontendPackages: readonly string[] =
  "next nuxt astro react-dom vue svelte preact solid-js lit @angular/core".split(" ")

/** In this order, since `start` is often meant for development. */
const startScripts: readonly string[] =
  "start:prod start:production start-prod start prod production start:server server serve".split(" ")

/** Tools that a project may use for its migrations without a script, each with the FILE that shows it. */
const migrationTools: readonly (readonly [dependency: string, file: RegExp, command: string])[] = [
  ["prisma", /(^|\/)migrations\/.*\.sql$/, "prisma migrate deploy"],
  ["drizzle-kit", /(^|\/)meta\/_journal\.json$/, "drizzle-kit migrate"],
  ["knex", /(^|\/)knexfile\.\w+$/, "knex --knexfile FILE migrate:latest"],
  ["sequelize-cli", /(^|\/)migrations\/.*\.c?js$/, "sequelize db:migrate"],
  ["node-pg-migrate", /^migrations\//, "node-pg-migrate up"],
  ["migrate-mongo", /^migrations\//, "migrate-mongo up"],
]

/** `given`: a command from a Procfile or the user, which takes precedence over the package's. */
export function nodeProject(project: Project, given?: string): Guess | undefined {
  const manifest = readPackage(project)
  if (!manifest) return undefined
  const steps = startOf(project, manifest, given)
  const hasBuild = buildScriptOf(manifest) !== undefined
  const site =
    given === undefined && hasBuild
      ? staticOutput(project, dependenciesOf(manifest), steps?.start)
      : undefined
  const common = { by: "package.json", ...packageParts(project, manifest) }
  if (site !== undefined) {
    const build = nodeBuildOf(project, manifest, { needsAllPackages: true })
    return { ...common, ...build, start: { static: site }, env: {}, health: "/healthz", isFrontend: true }
  }
  // The trial replaces this with a file or a site that it finds in the build's output.
  const fallback = hasBuild ? `node ${manifest.main ?? "dist/index.js"}` : undefined
  const command = steps?.start ?? fallback
  if (command === undefined) return undefined
  const program = programOf(project, manifest, command)
  const listener = listening(program.command, program.source)
  const migrations = migrationsOf(project, manifest, steps?.release)
  const procfile = parseProcfile(project.read("Procfile"))
  const build = nodeBuildOf(project, manifest, {
    // A committed build needs no build step; a server that runs from sources may still need its pages built.
    isBuilt: /^(dist|build|out|lib)\//.test(program.file ?? "") && project.files.includes(program.file ?? ""),
    needsAllPackages:
      (procfile.release ?? procfile.processes[0] ?? migrations.release ?? steps?.build[0]) !== undefined ||
      /&&|^npm run /.test(command) ||
      compound.test(command) ||
      (program.from !== undefined && program.from in (manifest.devDependencies ?? {})),
  })
  const moved = steps?.build.length ? `(${withInstalledPrograms(steps.build.join(" && "))})` : []
  return {
    ...common,
    ...build,
    ...listener,
    ...migrations,
    build: [build.build ?? [], moved].flat().join(" && ") || undefined,
    isConjecture: steps === undefined,
    env: { NODE_ENV: "production" },
    health: healthPath(program.isOwn ? (program.source ?? "") : ""),
    writable: "next" in dependenciesOf(manifest) ? nextCaches(project) : [],
    doubts: steps ? listener.doubts : [`no file names the start command; "${command}" is a guess`],
  }
}

/** How to install a project's packages and run its `build` script. */
export function nodeBuild(project: Project): Partial<Guess> | undefined {
  const manifest = readPackage(project)
  if (!manifest) return undefined
  return {
    ...packageParts(project, manifest),
    ...nodeBuildOf(project, manifest, { needsAllPackages: false }),
  }
}

/** The build, the mode and the migrations of a project whose framework decides how it starts. */
export function nodeFramework(project: Project): Partial<Guess> {
  const manifest = readPackage(project) ?? {}
  const script = startScripts.find((name) => manifest.scripts?.[name] !== undefined)
  const migrations = migrationsOf(project, manifest, stepsOf(script ?? "", manifest.scripts ?? {}).release)
  return { ...nodeBuild(project), ...migrations, env: { NODE_ENV: "production" } }
}

const packageParts = (
  project: Project,
  manifest: Package,
): Pick<Guess, "buildConfig" | "adapt" | "isFrontend"> => ({
  buildConfig: buildScriptOf(manifest) ? publicVariables(project) : [],
  adapt: (command) => withInstalledPrograms(viaNpm(command, manifest)),
  isFrontend: frontendPackages.some((name) => name in dependenciesOf(manifest)),
})

/** `ofStart`: the migrations that the start script runs. */
function migrationsOf(
  project: Project,
  manifest: Package,
  ofStart: readonly string[] = [],
): Pick<Guess, "release" | "otherReleases"> {
  const scripts = manifest.scripts ?? {}
  const tools = migrationTools.flatMap(([name, pattern, command]) => {
    const file =
      name in dependenciesOf(manifest) ? project.files.find((path) => pattern.test(path)) : undefined
    return file === undefined ? [] : `node_modules/.bin/${command.replace("FILE", shellPath(file))}`
  })
  const inStart = ofStart.join(" && ").replace("prisma migrate dev", "prisma migrate deploy")
  const named = migrationScripts(scripts).map((name) => {
    // The build has already run, and a release is read-only.
    const { start, release } = stepsOf(name, scripts)
    const own = [...release, start].join(" && ")
    return textOf(name, scripts).includes("build")
      ? withInstalledPrograms(viaNpm(own, manifest))
      : `npm run ${name}`
  })
  const [release, ...otherReleases] = [
    ...(inStart === "" ? [] : [withInstalledPrograms(viaNpm(inStart, manifest))]),
    ...named.filter((command) => !command.includes("push")),
    ...tools,
    ...named.filter((command) => command.includes("push")),
  ]
  return { release, otherReleases }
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

/** The text of the script that starts a package, with those that it calls. */
export function startScriptOf(manifest: Package | undefined): string | undefined {
  const scripts = manifest?.scripts ?? {}
  const name = startScripts.find((one) => one in scripts)
  return name && scripts[name] && textOf(name, scripts)
}

function startOf(project: Project, manifest: Package, given: string | undefined): Steps | undefined {
  const scripts = { ...manifest.scripts, ...(given !== undefined && { web: given }) }
  if (given !== undefined && (compound.test(given) || /\b(cd|export|source) /.test(given)))
    return { build: [], release: [], start: withInstalledPrograms(viaNpm(given, manifest)) }
  const candidates = (given === undefined ? startScripts : ["web"])
    .filter((name) => name in scripts)
    .map((name) => stepsOf(name, scripts))
    .map((steps) => ({ ...steps, start: forProduction(steps.start, manifest.main) }))
  // A script such as `prod` may only build, and pm2 would leave a daemon.
  const usable = candidates.find(
    ({ start }) => !/^(\w+=\S*)?$|\bpm2\b|\bbuild$|^(webpack|mix|tsc)\b|^docker|\S dev\b/.test(start),
  )
  const own = "next" in dependenciesOf(manifest) ? "next start" : ownProgram(project, manifest)
  const steps =
    usable ?? (own === undefined || given !== undefined ? undefined : { build: [], release: [], start: own })
  return steps ?? (given === undefined ? undefined : candidates[0])
}

/** Next.js writes optimized images to `cache` and regenerated pages to `server`. */
const nextCaches = (project: Project): readonly string[] =>
  ["cache", "server"].map((name) => posix.join(setting(project, "next", "distDir") ?? ".next", name))

/** pnpm and Yarn may try to download or install something first, and a release is read-only. */
const viaNpm = (command: string, { scripts = {} }: Package): string =>
  command.replaceAll(/(?<=^|&& )(?:pnpm|yarn)(?: run)? ([\w:.-]+)(?=$| &&)/g, (text, name: string) =>
    name in scripts ? `npm run ${name}` : text,
  )

export const exportInstalledPrograms = 'export PATH="$PWD/node_modules/.bin:$PATH"; '

/** Scripts and Procfile commands expect the programs of dependencies on the PATH. */
const withInstalledPrograms = (command: string): string =>
  onEveryMachine.test(command.split(" ")[0] ?? "") && !compound.test(command) && !command.includes("&&")
    ? command
    : `${exportInstalledPrograms}${command}`

/** The file that starts the server, where no script names one. */
function ownProgram(project: Project, { main, bin }: Package): string | undefined {
  const named = [...(typeof bin === "string" ? [bin] : Object.values(bin ?? {})), main]
  const usual = ["server", "app", "index", "main"].flatMap((name) => [`${name}.js`, `src/${name}.js`])
  const file = [...named, ...usual, "bin/www"]
    .map((name) => name?.replace(/^\.\//, ""))
    .find((name) => name !== undefined && /\blisten\(/.test(project.read(name) ?? ""))
  return file === undefined ? undefined : `node ${file}`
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

function programOf(project: Project, manifest: Package, command: string): Program {
  const [, settings = "", program = "", rest = ""] =
    command.match(/^((?:[A-Za-z_]\w*=\S*\s+)*)(\S+)([\s\S]*)$/) ?? []
  const words = [program, ...rest.split(/\s+/)].map((word) => word.replace(/^\.\//, ""))
  const file = words.flatMap((word) => fileNamed(project, word))[0]
  const isChain = command.includes("&&") && program !== "export"
  const ours = (): string => sourceOf(project, project.files)
  if (isChain || onEveryMachine.test(program) || program.includes("/"))
    return {
      command: isChain ? withInstalledPrograms(command) : command,
      file,
      from: undefined,
      isOwn: true,
      source: ours(),
    }
  const from = packageOf(project, manifest, program)
  const theirs = from && sourceOf(project, project.installed(`node_modules/${from}`))
  return {
    // A wrapper such as dotenv starts another program.
    command: / -- /.test(rest)
      ? withInstalledPrograms(command)
      : `${settings}node_modules/.bin/${program}${rest}`,
    file,
    from: from ?? program,
    isOwn: file !== undefined,
    source: file === undefined ? theirs : `${theirs ?? ""}\n${ours()}`,
  }
}

const fileNamed = (project: Project, word: string): readonly string[] =>
  ["", ".js", ".ts", "/index.js"]
    .map((end) => `${word}${end}`)
    .filter((path) => /\.[cm]?[jt]sx?$|^[\w/-]+$/.test(path) && project.read(path) !== undefined)

/** The dependency that provides a command. */
function packageOf(project: Project, manifest: Package, program: string): string | undefined {
  return Object.keys(dependenciesOf(manifest)).find((name) => {
    const bin = readPackage(project, `node_modules/${name}/package.json`)?.bin
    return typeof bin === "string" ? name.split("/").at(-1) === program : program in (bin ?? {})
  })
}
