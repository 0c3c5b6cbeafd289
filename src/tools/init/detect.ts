import { withDjango } from "./django-project.ts"
import { withUploadFolders } from "./folders.ts"
import type { Found, ProcessType } from "./found.ts"
import { healthPath, listening } from "./listening.ts"
import { nodeProject } from "./node-project.ts"
import { parseProcfile } from "./procfile.ts"
import { programsOf } from "./programs.ts"
import type { Project } from "./project.ts"
import { pythonProject } from "./python-project.ts"
import { sourceOf } from "./source.ts"
import { stackProject } from "./stack-project.ts"
import { frameworks, others } from "./stacks.ts"

/**
 * The ways in which a project may be built and started, the most likely first. `start`: a command that the
 * user specified, which is kept.
 */
export function guessesFor(project: Project, start?: string): readonly Found[] {
  const { web } = parseProcfile(project.read("Procfile"))
  const named = detect(project, start, web)
  if (start !== undefined) return named ? [named] : []
  const guesses = named
    ? [named, web === undefined ? undefined : detect(project, undefined, undefined)]
    : programsOf(project).map((command) => asConjecture(detect(project, undefined, command)))
  const image =
    project.files.includes("Dockerfile") && !named?.worker
      ? withProcfile(project, withUploadFolders(fromImage, project))
      : undefined
  return [image, ...guesses].filter((guess) => guess !== undefined)
}

/** The file of a project whose start command is unknown. Only one without code may still become a Node server. */
export function withoutGuess(project: Project): Found {
  const isEmpty = project.files.every((file) => /^(\.|README|LICENSE|package(-lock)?\.json$)/i.test(file))
  const start = isEmpty ? "node server.js" : "echo 'Set start in immunity.yaml' >&2; exit 1"
  const note = isEmpty
    ? `no start command was found; "${start}" is a guess: set it with --start`
    : "no start command was found; set start in immunity.yaml, or delete the file and run: immunity init --start COMMAND"
  return withProcfile(project, { by: "", start, env: {}, build: undefined, health: undefined, notes: [note] })
}

const fromImage: Found = {
  by: "Dockerfile",
  start: { dockerfile: "Dockerfile" },
  env: {},
  build: undefined,
  health: undefined,
  notes: [],
}

function detect(project: Project, start: string | undefined, web: string | undefined): Found | undefined {
  const server = detectStart(project, start, web)
  const { web: listed, processes } = parseProcfile(project.read("Procfile"))
  const [worker] = listed === undefined ? processes : []
  const found = server ? withDjango(project, server) : worker && asWorker(project, worker)
  if (!found) return undefined
  return withProcfile(project, typeof found.start === "string" ? withUploadFolders(found, project) : found)
}

const asConjecture = (found: Found | undefined): Found | undefined =>
  found && {
    ...found,
    isConjecture: true,
    doubts: [`no file names the start command; "${found.start}" is a guess`],
  }

function withProcfile(project: Project, found: Found): Found {
  const { release, processes, notes } = parseProcfile(project.read("Procfile"))
  const { adapt = (command: string): string => command } = found
  return {
    ...found,
    release: release === undefined ? found.release : adapt(release),
    processes: processes.slice(found.worker ? 1 : 0).map((one) => ({ ...one, start: adapt(one.start) })),
    notes: [...found.notes, ...notes],
  }
}

function detectStart(project: Project, start: string | undefined, web?: string): Found | undefined {
  const declared = start ?? web
  const node = nodeProject(project, declared)
  const found =
    // A Django project may have a package.json for its assets.
    (project.files.includes("manage.py") ? pythonProject(project, declared) : undefined) ??
    (typeof node?.start === "object" && !project.files.some(isServerCode) ? node : undefined) ??
    stackProject(frameworks, project, declared) ??
    node ??
    (declared === undefined ? pythonProject(project) : undefined) ??
    stackProject(others, project, declared) ??
    pythonProject(project, declared)
  if (found) return start === undefined ? found : { ...found, start, doubts: [] }
  if (declared === undefined) return plainSite(project)
  const source = sourceOf(project, project.files)
  const listener = start === undefined ? listening(declared, source) : { start, env: {} }
  return { by: "", ...listener, build: undefined, health: healthPath(source), notes: [] }
}

/** These frameworks build their assets with the tools of a static site. */
const isServerCode = (path: string): boolean =>
  /^(artisan|wp-login\.php|config\/application\.rb|pom\.xml|build\.gradle(\.kts)?)$/.test(path)

/** Without a web process, the first process type becomes `start`. */
function asWorker(project: Project, { name, start, isSingleton }: ProcessType): Found | undefined {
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
const plainSite = ({ files }: Project): Found | undefined =>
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
