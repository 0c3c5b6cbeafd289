import { isWithin } from "../../lib/file-trees.ts"
import { withDjango } from "./django-project.ts"
import { withUploadFolders } from "./folders.ts"
import { listening } from "./listening.ts"
import { nodeProject } from "./node-project.ts"
import { delegates, runScript, scriptCalledBy, startScriptText } from "./node-scripts.ts"
import { readPackage } from "./package-json.ts"
import { isStatic, missingStart, type Plan, type ProcessType } from "./plan.ts"
import { parseProcfile } from "./procfile.ts"
import { programOf } from "./programs.ts"
import { below, type Project } from "./project.ts"
import { pythonProject } from "./python-project.ts"
import { withTrustInRouter } from "./python-servers.ts"
import { healthPath } from "./routes.ts"
import { sourceOf } from "./source.ts"
import { attributed } from "./sources.ts"
import { stackProject } from "./stack-project.ts"
import { frameworks, others } from "./stacks.ts"
import { inFolder, pythonManifest, serverName, subprojectsOf, withSubprojects } from "./subfolders.ts"

/**
 * How a project is most likely built and started without an image. `start`: a command that the user specified, which
 * is kept. `folder`: the application's, in a workspace.
 */
export function guessFor(project: Project, start?: string, folder?: string): Plan | undefined {
  const plan = folder === undefined ? guessAnywhere(project, start) : guessBelow(project, folder, start)
  return plan && withSubprojects(project, plan)
}

function guessBelow(project: Project, folder: string, start?: string): Plan | undefined {
  const plan = guessAtTop(below(project, folder), start)
  return plan && inFolder(project, folder, plan)
}

/** A repository may keep its server in a folder such as `backend`, with a root that only holds shared tools. */
function guessAnywhere(project: Project, start: string | undefined): Plan | undefined {
  const folders = start === undefined ? subprojectsOf(project) : []
  const own = guessAtTop(withoutPythonIn(folders, project), start)
  const isSite = own !== undefined && isStatic(own)
  const isDelegated = own?.by === "package.json" && startsOtherPackages(project)
  if (own && !own.isConjecture && !isDelegated && !isSite) return own
  const applications = folders
    .flatMap((folder) => guessBelow(project, folder) ?? [])
    .filter(({ isConjecture, folder = "" }) => !isConjecture || serverName.test(folder))
    .toSorted((a, b) => Number(isStatic(a)) - Number(isStatic(b)))
  const plan = isSite ? own : (applications[0] ?? own)
  const included = plan ? [plan.folder, ...(withSubprojects(project, plan).packages ?? [])] : []
  const otherApplications = applications.flatMap(({ folder = "" }) =>
    included.includes(folder) ? [] : folder,
  )
  return plan && { ...plan, otherApplications }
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
  const script = /^(npm|yarn|pnpm)\b|^$/.test(command) ? startScriptText(readPackage(project)) : ""
  return delegates(command) || delegates(script)
}

function guessAtTop(project: Project, start?: string): Plan | undefined {
  const named = detect(project, start, parseProcfile(project.read("Procfile")).web)
  const program = named ? undefined : programOf(project)
  const plan = program === undefined ? undefined : detect(project, undefined, program)
  const doubt = `no file names the start command; "${program}" is a guess`
  return (
    named ??
    (plan && { ...plan, sources: { ...plan.sources, start: "a guess" }, isConjecture: true, doubts: [doubt] })
  )
}

/** The file of a project whose start command is unknown. Only one without code may still become a Node server. */
export function withoutGuess(project: Project): Plan {
  const isEmpty = project.files.every((file) => /^(\.|README|LICENSE|package(-lock)?\.json$)/i.test(file))
  const start = isEmpty ? "node server.js" : missingStart
  const note = isEmpty
    ? `no start command was found; "${start}" is a guess: set it with --start`
    : "no start command was found; set start in immunity.yaml, and try it with: immunity init --check"
  return withProcfile(project, { by: "", start, env: {}, health: undefined, notes: [note] })
}

function detect(project: Project, start: string | undefined, web: string | undefined): Plan | undefined {
  const { web: listed, processes } = parseProcfile(project.read("Procfile"))
  const [worker] = listed === undefined && start === undefined ? processes : []
  const server = worker ? undefined : detectStart(project, start, web)
  const plan = server ? withDjango(project, server) : worker && asWorker(project, worker)
  if (!plan) return undefined
  const from = start === undefined ? web && "Procfile" : "--start"
  const named = from ? { ...plan, sources: { ...plan.sources, start: from } } : plan
  return withProcfile(
    project,
    typeof plan.start === "string"
      ? withTrustInRouter(project, withUploadFolders(named, project), plan.start)
      : named,
  )
}

export function withProcfile(project: Project, plan: Plan): Plan {
  const { release, processes, notes } = parseProcfile(project.read("Procfile"))
  const { scripts = {} } = (typeof plan.start === "string" && readPackage(project)) || {}
  const runnable = (command: string): string => {
    const script = scriptCalledBy(command, scripts)
    return script === undefined ? command : runScript(script)
  }
  const types = processes.slice(plan.worker ? 1 : 0).map((type) => ({ ...type, start: runnable(type.start) }))
  const declared = {
    ...plan,
    ...(release !== undefined && { release: runnable(release), otherReleases: [] }),
    processes: processes.length === 0 ? (plan.processes ?? []) : types,
    notes: [...plan.notes, ...notes],
  }
  return attributed(plan, declared, "Procfile")
}

function detectStart(project: Project, start: string | undefined, web?: string): Plan | undefined {
  const declared = start ?? web
  const node = nodeProject(project, declared)
  const plan =
    // A Django project may have a package.json for its assets.
    (project.files.includes("manage.py") ? pythonProject(project, declared) : undefined) ??
    (typeof node?.start === "object" && !project.files.some(isServerCode) ? node : undefined) ??
    stackProject(frameworks, project, declared) ??
    (node?.isConjecture ? undefined : node) ??
    (declared === undefined ? pythonProject(project) : undefined) ??
    stackProject(others, project, declared) ??
    pythonProject(project, declared) ??
    node
  if (plan) return start === undefined ? plan : { ...plan, start, listen: undefined, doubts: [] }
  if (declared === undefined) return plainSite(project)
  const source = sourceOf(project, project.files)
  const listener = start === undefined ? listening(declared, source) : {}
  return { by: "", start: declared, ...listener, env: {}, health: healthPath(source), notes: [] }
}

/** These frameworks build their assets with the tools of a static site. */
const isServerCode = (path: string): boolean =>
  /^(artisan|wp-login\.php|config\/application\.rb|pom\.xml|build\.gradle(\.kts)?)$/.test(path)

/** Without a web process, the first process type becomes `start`. */
function asWorker(project: Project, { name, start, isSingleton }: ProcessType): Plan | undefined {
  const plan = detectStart(project, start)
  const notes = [`the Procfile has no web process, so start runs ${name} and nothing receives traffic`]
  return (
    plan && {
      ...plan,
      by: "Procfile",
      sources: { start: "Procfile" },
      worker: { isSingleton },
      notes,
    }
  )
}

/** A project with server code is never taken for a site, since that would publish the code. */
const plainSite = ({ files }: Project): Plan | undefined =>
  files.includes("index.html") &&
  !files.some((path) => /^(package\.json|server\.\w+)$|\.(php|py|rb|go)$/.test(path))
    ? {
        by: "index.html",
        start: { static: "." },
        env: {},
        health: "/healthz",
        notes: [
          "every committed file except dotfiles and immunity.yaml is published; set static to a folder to publish less",
        ],
      }
    : undefined
