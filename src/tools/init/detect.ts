import { isWithin } from "../../lib/file-trees.ts"
import { withDjango } from "./django-project.ts"
import { withUploadFolders } from "./folders.ts"
import { type Guess, isImage, isStatic, missingStart, type ProcessType, union } from "./guess.ts"
import { listening } from "./listening.ts"
import { nodeProject, startScriptOf } from "./node-project.ts"
import { delegates } from "./node-scripts.ts"
import { readPackage } from "./package-json.ts"
import { parseProcfile } from "./procfile.ts"
import { programsOf } from "./programs.ts"
import { below, type Project } from "./project.ts"
import { pythonProject } from "./python-project.ts"
import { healthPath } from "./routes.ts"
import { sourceOf } from "./source.ts"
import { stackProject } from "./stack-project.ts"
import { frameworks, others } from "./stacks.ts"
import { inFolder, pythonManifest, serverName, subprojectsOf, withSubprojects } from "./subfolders.ts"
import { withConfiguration } from "./variables/configuration.ts"

/**
 * The ways in which a project may be built and started, the most likely first. `start`: a command that the
 * user specified, which is kept. `folder`: the application's, in a workspace.
 */
export function guessesFor(project: Project, start?: string, folder?: string): readonly Guess[] {
  const guesses =
    folder === undefined ? guessesAnywhere(project, start) : guessesBelow(project, folder, start)
  return guesses.map((found) => withConfiguration(project, withSubprojects(project, found)))
}

function guessesBelow(project: Project, folder: string, start?: string): readonly Guess[] {
  return guessesAtTop(below(project, folder), start).map((found) =>
    isImage(found)
      ? { ...found, start: { dockerfile: `${folder}/Dockerfile` } }
      : inFolder(project, folder, found),
  )
}

/** A repository may keep its server in a folder such as `backend`, with a root that only holds shared tools. */
function guessesAnywhere(project: Project, start: string | undefined): readonly Guess[] {
  const folders = start === undefined ? subprojectsOf(project) : []
  const own = guessesAtTop(withoutPythonIn(folders, project), start)
  const first = own.find((found) => !isImage(found))
  const isSite = first !== undefined && isStatic(first)
  const isDelegated = first?.by === "package.json" && startsOtherPackages(project)
  if (first && !first.isConjecture && !isDelegated && !isSite) return own
  const applications = folders
    .map((folder) => guessesBelow(project, folder).filter((found) => !isImage(found)))
    .filter(([best]) => best && (!best.isConjecture || serverName.test(best.folder ?? "")))
    .toSorted((a, b) => Number(a.some(isStatic)) - Number(b.some(isStatic)))
  const withOthersNamed = (found: Guess): Guess => {
    const included = [found.folder, ...(withSubprojects(project, found).packages ?? [])]
    const separate = applications.flatMap(([best]) => (included.includes(best?.folder) ? [] : [best?.folder]))
    const notes = separate.map(
      (folder) => `${folder} is another application; run immunity init there to deploy it`,
    )
    return { ...found, notes: [...found.notes, ...notes] }
  }
  if (isSite) return own.map(withOthersNamed)
  const nested = (applications[0] ?? []).map(withOthersNamed)
  return [...own.filter(isImage), ...nested, ...own.filter((found) => !isImage(found))]
}

/** Python code belongs to the subfolder that lists its dependencies, unless the top has such a list too. */
function withoutPythonIn(folders: readonly string[], project: Project): Project {
  const isAtTop = (file: string): boolean => !file.replace("requirements/", "").includes("/")
  if (project.files.some((file) => isAtTop(file) && pythonManifest.test(file))) return project
  return {
    ...project,
    files: project.files.filter((file) => !(file.endsWith(".py") && isWithin(file, folders))),
  }
}

function startsOtherPackages(project: Project): boolean {
  const command = parseProcfile(project.read("Procfile")).web ?? ""
  const script = /^(npm|yarn|pnpm)\b|^$/.test(command) ? startScriptOf(readPackage(project)) : undefined
  return delegates(command) || delegates(script ?? "")
}

function guessesAtTop(project: Project, start?: string): readonly Guess[] {
  const { web } = parseProcfile(project.read("Procfile"))
  const named = detect(project, start, web)
  if (start !== undefined) return named ? [named] : []
  const guesses = named
    ? [named, web === undefined ? undefined : detect(project, undefined, undefined)]
    : programsOf(project).map((command) => asConjecture(detect(project, undefined, command)))
  // An image may migrate when it starts, so these are tried only if its tables are missing.
  const migrations = union(named?.release === undefined ? [] : [named.release], named?.otherReleases)
  const image =
    project.files.includes("Dockerfile") && !named?.worker
      ? withProcfile(project, withUploadFolders({ ...fromImage, otherReleases: migrations }, project))
      : undefined
  return [image, ...guesses].filter((guess) => guess !== undefined)
}

/** The file of a project whose start command is unknown. Only one without code may still become a Node server. */
export function withoutGuess(project: Project): Guess {
  const isEmpty = project.files.every((file) => /^(\.|README|LICENSE|package(-lock)?\.json$)/i.test(file))
  const start = isEmpty ? "node server.js" : missingStart
  const note = isEmpty
    ? `no start command was found; "${start}" is a guess: set it with --start`
    : "no start command was found; set start in immunity.yaml, or delete the file and run: immunity init --start COMMAND"
  return withProcfile(project, { by: "", start, env: {}, build: undefined, health: undefined, notes: [note] })
}

const fromImage: Guess = {
  by: "Dockerfile",
  start: { dockerfile: "Dockerfile" },
  env: {},
  build: undefined,
  health: undefined,
  notes: [],
}

function detect(project: Project, start: string | undefined, web: string | undefined): Guess | undefined {
  const server = detectStart(project, start, web)
  const { web: listed, processes } = parseProcfile(project.read("Procfile"))
  const [worker] = listed === undefined ? processes : []
  const found = server ? withDjango(project, server) : worker && asWorker(project, worker)
  if (!found) return undefined
  return withProcfile(project, typeof found.start === "string" ? withUploadFolders(found, project) : found)
}

const asConjecture = (found: Guess | undefined): Guess | undefined =>
  found && {
    ...found,
    isConjecture: true,
    doubts: [`no file names the start command; "${found.start}" is a guess`],
  }

function withProcfile(project: Project, found: Guess): Guess {
  const { release, processes, notes } = parseProcfile(project.read("Procfile"))
  const { adapt = (command: string): string => command } = found
  return {
    ...found,
    ...(release !== undefined && { release: adapt(release), otherReleases: [] }),
    processes:
      processes.length === 0
        ? (found.processes ?? [])
        : processes.slice(found.worker ? 1 : 0).map((one) => ({ ...one, start: adapt(one.start) })),
    notes: [...found.notes, ...notes],
  }
}

function detectStart(project: Project, start: string | undefined, web?: string): Guess | undefined {
  const declared = start ?? web
  const node = nodeProject(project, declared)
  const found =
    // A Django project may have a package.json for its assets.
    (project.files.includes("manage.py") ? pythonProject(project, declared) : undefined) ??
    (typeof node?.start === "object" && !project.files.some(isServerCode) ? node : undefined) ??
    stackProject(frameworks, project, declared) ??
    (node?.isConjecture ? undefined : node) ??
    (declared === undefined ? pythonProject(project) : undefined) ??
    stackProject(others, project, declared) ??
    pythonProject(project, declared) ??
    node
  if (found) return start === undefined ? found : { ...found, start, declaredStart: undefined, doubts: [] }
  if (declared === undefined) return plainSite(project)
  const source = sourceOf(project, project.files)
  const listener = start === undefined ? listening(declared, source) : { start }
  return { by: "", ...listener, env: {}, build: undefined, health: healthPath(source), notes: [] }
}

/** These frameworks build their assets with the tools of a static site. */
const isServerCode = (path: string): boolean =>
  /^(artisan|wp-login\.php|config\/application\.rb|pom\.xml|build\.gradle(\.kts)?)$/.test(path)

/** Without a web process, the first process type becomes `start`. */
function asWorker(project: Project, { name, start, isSingleton }: ProcessType): Guess | undefined {
  const found = detectStart(project, start)
  const notes = [`the Procfile has no web process, so start runs ${name} and nothing receives traffic`]
  return (
    found && {
      ...found,
      by: "Procfile",
      start: found.adapt?.(start) ?? start,
      worker: { isSingleton },
      notes,
    }
  )
}

/** A project with server code is never taken for a site, since that would publish the code. */
const plainSite = ({ files }: Project): Guess | undefined =>
  files.includes("index.html") &&
  !files.some((path) => /^(package\.json|server\.\w+)$|\.(php|py|rb|go)$/.test(path))
    ? {
        by: "index.html",
        start: { static: "." },
        env: {},
        build: undefined,
        health: "/healthz",
        notes: [
          "every committed file except dotfiles and immunity.yaml is published; set static to a folder to publish less",
        ],
      }
    : undefined
