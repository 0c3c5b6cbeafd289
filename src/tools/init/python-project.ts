import { posix } from "node:path"
import { shellQuoted } from "../../core/model/shell.ts"
import { findManagePy } from "./django-project.ts"
import type { Guess } from "./guess.ts"
import { hostVariable as address, listening } from "./listening.ts"
import { nodeBuild } from "./node-project.ts"
import type { Project } from "./project.ts"
import { pythonPackages as folder, pipInstall, pythonInstall } from "./python-packages.ts"
import { healthPath } from "./routes.ts"
import { sourceOf } from "./source.ts"

/** `given`: a command from a Procfile or a stack; without one, only a project with a WSGI module is recognized. */
export function pythonProject(project: Project, given?: string): Guess | undefined {
  const declared = pythonInstall(project)
  const isDeclared = declared !== undefined
  const isDjango = findManagePy(project) !== undefined
  if (!isDeclared && !isDjango && !/^(gunicorn|uvicorn) /.test(given ?? "")) return undefined
  const dependencies = declared?.text ?? ""
  const steps = given === undefined ? undefined : stepsOf(given)
  const command = steps?.start ?? serving(project, dependencies)
  if (command === undefined) return undefined
  const source = sourceOf(project, project.files)
  const listener = listening(asModule(withBind(withThreads(command, project))), source)
  const missing = [
    ...(isDeclared || !isDjango ? [] : ["django"]),
    ...(/\bgunicorn\b/.test(command) && !/\bgunicorn\b/i.test(dependencies) ? ["gunicorn"] : []),
    ...(/\buvicorn\b/.test(command) && !/\buvicorn\b|fastapi\[(standard|all)/i.test(dependencies)
      ? ["uvicorn"]
      : []),
  ]
  const install =
    missing.length === 0 ? declared?.command : [declared?.command ?? pipInstall, ...missing].join(" ")
  const assets = project.read("package.json")?.includes('"build"') ? nodeBuild(project) : undefined
  return {
    ...listener,
    by: declared?.file ?? "manage.py",
    env: { PYTHONPATH: folder },
    build: [install ?? [], assets?.build ? `{ ${assets.build}; }` : []].flat().join(" && ") || undefined,
    buildEnv: assets?.buildEnv,
    release: steps?.release ? asModule(steps.release) : migrationOf(project, dependencies, command),
    health: healthPath(source),
    adapt: asModule,
    notes: [
      ...(declared?.notes ?? []),
      ...missing.map(
        (name) =>
          `${name} is not a declared dependency, so the latest version is installed; pin it in ${declared?.file ?? "requirements.txt"}`,
      ),
    ],
  }
}

/** Divides a command that migrates or collects static files before it serves. The build collects them anyway. */
function stepsOf(command: string): { readonly release: string; readonly start: string } {
  const steps = /\b(cd|export) |["'][^"']*[&;][^"']*["']/.test(command)
    ? [command]
    : command.split(/\s*(?:&&|;)\s*/)
  const before = steps.slice(0, -1).filter((step) => !/collectstatic|makemigrations/.test(step))
  const migrations = before.filter((step) => /migrate|upgrade/.test(step))
  const start = [...before.filter((step) => !migrations.includes(step)), ...steps.slice(-1)]
  return { release: migrations.join(" && "), start: start.join(" && ") }
}

/** By default, gunicorn serves one request at a time, so a slow upload would stall all others. */
const withThreads = (command: string, { files }: Project): string =>
  /\bgunicorn\s[^;&|#]*$/.test(command) &&
  !/\s(-[wkc]|--(workers?|threads|config))/.test(command) &&
  !files.includes("gunicorn.conf.py")
    ? `${command} --threads 8`
    : command

/** Alembic's migrations, through Flask-Migrate or directly. */
function migrationOf({ files }: Project, dependencies: string, start: string): string | undefined {
  const settings = files.find((file) => /^([\w-]+\/){0,2}alembic\.ini$/.test(file))
  if (settings === undefined || !files.some((file) => /(^|\/)versions\/.*\.py$/.test(file))) return undefined
  const application = /[\w.]+:[a-z_]\w*(\([^()]*\))?/.exec(start.replaceAll(/\$\{[^{}]*\}/g, ""))?.[0]
  if (!/flask.migrate/i.test(dependencies))
    return `python3 -m alembic ${settings.includes("/") ? `-c ${settings} ` : ""}upgrade head`
  const variable = application === undefined ? "" : `FLASK_APP=${shellQuoted(application)} `
  const directory = posix.dirname(settings)
  return `${variable}python3 -m flask db upgrade${/^(\.|migrations)$/.test(directory) ? "" : ` -d ${directory}`}`
}

/** Makes a final gunicorn command listen on the instance's address. */
const withBind = (command: string): string =>
  /\bgunicorn\s[^;&|#'"]*$/.test(command) && !/\$\{?PORT\b/.test(command)
    ? `${command.replace(/\s(-b|--bind)[= ]\S+/, "")} --bind ${address}:$PORT`
    : command

/** The PATH lacks the folder of packages' commands, but Python finds their modules. */
const asModule = (command: string): string =>
  command.replaceAll(
    /"[^"]*"|'[^']*'|((?:^|[;&|])\s*(?:\w+=\S+\s+)*)([\w-]+)(?=\s|$)/g,
    (text, before?: string, name: string = "") => {
      if (name === "python") return `${before}python3`
      return modules.has(name) ? `${before}python3 -m ${modules.get(name)}` : text
    },
  )

const modules: ReadonlyMap<string, string> = new Map([
  ...["gunicorn", "uvicorn", "hypercorn", "daphne", "flask", "celery", "alembic", "dramatiq"].map(
    (name) => [name, name] as const,
  ),
  ["waitress-serve", "waitress"],
  ["django-admin", "django"],
  ["rq", "rq.cli"],
])

function serving(project: Project, dependencies: string): string | undefined {
  const depends = (name: string) => new RegExp(`^[\\s"']*${name}\\b`, "im").test(dependencies)
  const wsgi = project.files.find((file) => /^(\w[\w-]*\/)*wsgi\.py$/.test(file))
  const manage = findManagePy(project)
  if (wsgi !== undefined && (manage !== undefined || depends("gunicorn"))) {
    const base = posix.dirname(manage ?? ".")
    const path = base === "." ? "" : ` --pythonpath ${base}`
    const name =
      /\bapplication\b/.test(project.read(wsgi) ?? "") || manage !== undefined ? "application" : "app"
    return `gunicorn ${moduleOf(posix.relative(base, wsgi))}:${name}${path} --threads 8 --bind ${address}:$PORT`
  }
  if (project.files.includes("manage.py")) return `python3 manage.py runserver ${address}:$PORT --noreload`
  return undefined
}

const moduleOf = (file: string): string => file.replace(/\.py$/, "").replaceAll("/", ".")
