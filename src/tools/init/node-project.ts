import { posix } from "node:path"
import { shellPath } from "../../core/model/shell.ts"
import { listening } from "./listening.ts"
import { nodeBuildOf } from "./node-build.ts"
import { migrationScripts, runScript, scriptCalledBy, startScript, textOf, watches } from "./node-scripts.ts"
import { buildScriptOf, dependenciesOf, type Package, readPackage } from "./package-json.ts"
import type { Plan } from "./plan.ts"
import { parseProcfile } from "./procfile.ts"
import type { Project } from "./project.ts"
import { healthPath } from "./routes.ts"
import { sourceOf } from "./source.ts"
import { publicVariables, setting, staticOutput } from "./static-project.ts"

export const installedPrograms = "node_modules/.bin"

const frontendPackages: readonly string[] =
  "next nuxt astro react-dom vue svelte preact solid-js lit @angular/core".split(" ")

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
export function nodeProject(project: Project, given?: string): Plan | undefined {
  const manifest = readPackage(project)
  if (!manifest) return undefined
  const start = startOf(project, manifest, given)
  const hasBuild = buildScriptOf(manifest) !== undefined
  const site =
    given === undefined && hasBuild ? staticOutput(project, dependenciesOf(manifest), start?.text) : undefined
  const common = { by: "package.json", ...packageParts(project, manifest) }
  if (site !== undefined) {
    const build = nodeBuildOf(project, manifest, { needsAllPackages: true })
    return { ...common, ...build, start: { static: site }, env: {}, health: "/healthz", isFrontend: true }
  }
  if (!start && !hasBuild) return undefined
  const fallback = `node ${manifest.main ?? "dist/index.js"}`
  const { command, text } = start ?? { command: fallback, text: fallback }
  const source = sourceOf(project, project.files)
  const listener = listening(text, source)
  const migrations = migrationsOf(project, manifest)
  const procfile = parseProcfile(project.read("Procfile"))
  const file = /^node (?:\.\/)?(\w[\w./-]*)( [^&;|]*)?$/.exec(text)?.[1]
  const others = [procfile.release ?? [], procfile.processes.map((type) => type.start)].flat()
  const build = nodeBuildOf(project, manifest, {
    // A committed build needs no build step; a server that runs from sources may still need its pages built.
    isBuilt: /^(dist|build|out|lib)\//.test(file ?? "") && project.files.includes(file ?? ""),
    needsAllPackages: file === undefined || others.length > 0 || migrations.release !== undefined,
  })
  // npm finds the programs of dependencies itself.
  const callsPrograms = [command, ...others].some((one) => !/^(node|npm|npx) [^;&|]*$/.test(one))
  return {
    ...common,
    ...build,
    ...listener,
    ...migrations,
    start: command,
    programs: callsPrograms ? [installedPrograms] : undefined,
    isConjecture: start === undefined,
    env: { NODE_ENV: "production" },
    health: healthPath(source),
    writable: "next" in dependenciesOf(manifest) ? nextCaches(project) : [],
    notes: [
      ...build.notes,
      ...(watches.test(text)
        ? [
            `"${command}" watches its files, as in development; add a script start:prod that does not, and set start to it`,
          ]
        : []),
    ],
    doubts: start ? listener.doubts : [`no file names the start command; "${command}" is a guess`],
  }
}

/** How to install a project's packages and run its `build` script. */
export function nodeBuild(project: Project): Partial<Plan> | undefined {
  const manifest = readPackage(project)
  if (!manifest) return undefined
  return {
    ...packageParts(project, manifest),
    ...nodeBuildOf(project, manifest, { needsAllPackages: false }),
  }
}

/** The build, the mode and the migrations of a project whose framework decides how it starts. */
export function nodeFramework(project: Project): Partial<Plan> {
  const migrations = migrationsOf(project, readPackage(project) ?? {})
  return { ...nodeBuild(project), ...migrations, env: { NODE_ENV: "production" } }
}

const packageParts = (project: Project, manifest: Package): Pick<Plan, "buildConfig" | "isFrontend"> => ({
  buildConfig: buildScriptOf(manifest) ? publicVariables(project) : [],
  isFrontend: frontendPackages.some((name) => name in dependenciesOf(manifest)),
})

function migrationsOf(project: Project, manifest: Package): Pick<Plan, "release" | "otherReleases"> {
  const scripts = manifest.scripts ?? {}
  const tools = migrationTools.flatMap(([name, pattern, command]) => {
    const file =
      name in dependenciesOf(manifest) ? project.files.find((path) => pattern.test(path)) : undefined
    return file === undefined ? [] : `npx --no-install ${command.replace("FILE", shellPath(file))}`
  })
  const named = migrationScripts(scripts).map(runScript)
  const [release, ...otherReleases] = [
    ...named.filter((command) => !command.includes("push")),
    ...tools,
    ...named.filter((command) => command.includes("push")),
  ]
  return { release, otherReleases }
}

/** The command, and the text that it runs. */
function startOf(
  project: Project,
  manifest: Package,
  given: string | undefined,
): { readonly command: string; readonly text: string } | undefined {
  const { scripts = {} } = manifest
  const name = given === undefined ? startScript(scripts) : scriptCalledBy(given, scripts)
  const script =
    name && name in scripts ? { command: runScript(name), text: textOf(name, scripts) } : undefined
  if (script && (given !== undefined || !watches.test(script.text))) return script
  const own =
    given ??
    ("next" in dependenciesOf(manifest) ? "npx --no-install next start" : ownProgram(project, manifest))
  return own === undefined ? script : { command: own, text: own }
}

/** Next.js writes optimized images to `cache` and regenerated pages to `server`. */
const nextCaches = (project: Project): readonly string[] =>
  ["cache", "server"].map((name) => posix.join(setting(project, "next", "distDir") ?? ".next", name))

/** The file that starts the server, where no script names one. */
function ownProgram(project: Project, { main, bin }: Package): string | undefined {
  const named = [...(typeof bin === "string" ? [bin] : Object.values(bin ?? {})), main]
  const usual = ["server", "app", "index", "main"].flatMap((name) => [`${name}.js`, `src/${name}.js`])
  const file = [...named, ...usual, "bin/www"]
    .map((name) => name?.replace(/^\.\//, ""))
    .find((name) => name !== undefined && /\blisten\(/.test(project.read(name) ?? ""))
  return file === undefined ? undefined : `node ${file}`
}
