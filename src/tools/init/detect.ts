import { withDjango } from "./django-project.ts"
import type { Found, ProcessType } from "./found.ts"
import { goProject } from "./go-project.ts"
import { healthPath, listening } from "./listening.ts"
import { nodeProject } from "./node-project.ts"
import { parseProcfile } from "./procfile.ts"
import type { Project } from "./project.ts"
import { pythonProject } from "./python-project.ts"
import { sourceOf } from "./source.ts"

const kinds = [nodeProject, pythonProject, goProject]

/**
 * Detects from a project's files how it is built and started, if possible. `start`: a command that the user
 * specified, which is kept.
 */
export function detect(project: Project, start?: string): Found | undefined {
  const procfile = parseProcfile(project.read("Procfile"))
  const web = detectStart(project, start, procfile.web)
  const [first, ...others] = procfile.processes
  const found = web ? withDjango(project, web) : first && asWorker(project, first)
  if (!found) return undefined
  const { adapt = (command: string): string => command } = found
  return {
    ...found,
    release: procfile.release === undefined ? found.release : adapt(procfile.release),
    processes: (web ? procfile.processes : others).map((one) => ({ ...one, start: adapt(one.start) })),
    notes: [...found.notes, ...procfile.notes],
  }
}

function detectStart(project: Project, start: string | undefined, web?: string): Found | undefined {
  const declared = start ?? web
  // A Django project may have a package.json for its assets.
  const isDjango = project.files.includes("manage.py")
  for (const kind of isDjango ? [pythonProject, ...kinds] : kinds) {
    const found = kind(project, declared)
    if (found) return start === undefined ? found : { ...found, start, notes: [] }
  }
  const command = declared ?? commandOf(project.read("Dockerfile"))
  if (command === undefined) return plainSite(project)
  const source = sourceOf(project, project.files)
  const listener = start === undefined ? listening(command, source) : { start, env: {}, notes: [] }
  const by = start !== undefined ? "" : declared === undefined ? "Dockerfile" : "Procfile"
  return { by, ...listener, build: undefined, health: healthPath(source) }
}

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

/** The last ENTRYPOINT and CMD, as one command line. */
function commandOf(dockerfile: string | undefined): string | undefined {
  const last = (word: string) =>
    [
      ...(dockerfile ?? "").replaceAll(/\\\r?\n/g, " ").matchAll(new RegExp(`^\\s*${word}\\s+(.+)$`, "gim")),
    ].at(-1)?.[1]
  const words = [last("ENTRYPOINT"), last("CMD")].flatMap((text) =>
    text === undefined ? [] : [asLine(text)],
  )
  return words.length > 0 ? words.join(" ") : undefined
}

function asLine(text: string): string {
  try {
    const words = JSON.parse(text) as readonly string[]
    return words
      .map((word) => (/^[\w./:=@%+,-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
      .join(" ")
  } catch {
    return text.trim()
  }
}
