import { posix } from "node:path"
import { shellQuoted } from "../../core/model/shell.ts"
import { findManagePy } from "./django-project.ts"
import { listening } from "./listening.ts"
import { nodeBuild } from "./node-project.ts"
import type { Plan } from "./plan.ts"
import { parseProcfile } from "./procfile.ts"
import type { Project } from "./project.ts"
import { pythonPackages as folder, pipInstall, pythonInstall } from "./python-packages.ts"
import { healthPath } from "./routes.ts"
import { hostVariable as address } from "./shell-text.ts"
import { sourceOf } from "./source.ts"

/** `given`: a command from a Procfile or a stack; without one, only a project with a WSGI module is recognized. */
export function pythonProject(project: Project, given?: string): Plan | undefined {
  const declared = pythonInstall(project)
  const isDeclared = declared !== undefined
  const isDjango = findManagePy(project) !== undefined
  if (!isDeclared && !isDjango && !/^(gunicorn|uvicorn) /.test(given ?? "")) return undefined
  const dependencies = declared?.text ?? ""
  const command = given ?? serving(project, dependencies)
  if (command === undefined) return undefined
  const source = sourceOf(project, project.files)
  const missing = [
    ...(isDeclared || !isDjango ? [] : ["django"]),
    ...(/\bgunicorn\b/.test(command) && !/\bgunicorn\b/i.test(dependencies) ? ["gunicorn"] : []),
    ...(/\buvicorn\b/.test(command) && !/\buvicorn\b|fastapi\[(standard|all)/i.test(dependencies)
      ? ["uvicorn"]
      : []),
  ]
  const install = declared?.step(missing) ?? { run: [pipInstall, ...missing].join(" ") }
  const assets = project.read("package.json")?.includes('"build"') ? nodeBuild(project) : undefined
  const { release = [], processes } = parseProcfile(project.read("Procfile"))
  const commands = [command, release, processes.map(({ start }) => start)].flat()
  return {
    ...listening(command, source),
    by: declared?.file ?? "manage.py",
    sources: declared && { build: declared.file },
    start: command,
    env: { PYTHONPATH: folder },
    exports: gunicornSettings(command, project),
    programs: commands.every((one) => /^python3 [^;&|]*$/.test(one)) ? undefined : [`${folder}/bin`],
    build: [...(declared || missing.length > 0 ? [install] : []), ...(assets?.build ?? [])],
    afterBuild: commands.some((one) => /\bpython /.test(one)) ? [pythonAlias] : [],
    buildEnv: assets?.buildEnv,
    release: migrationOf(project, dependencies, command),
    health: healthPath(source),
    notes: [
      ...(declared?.notes ?? []),
      ...missing.map(
        (name) =>
          `${name} is not a declared dependency, so the latest version is installed; pin it in ${declared?.file ?? "requirements.txt"}`,
      ),
    ],
  }
}

/** Debian has only python3. */
const pythonAlias = {
  run: `mkdir -p ${folder}/bin && printf '#!/bin/sh\\nexec python3 "$@"\\n' >${folder}/bin/python && chmod +x ${folder}/bin/python`,
} as const

/** By default, gunicorn listens on all interfaces, and serves one request at a time, so a slow upload stalls all others. */
function gunicornSettings(command: string, { files }: Project): Plan["exports"] {
  if (!/\bgunicorn\s/.test(command)) return undefined
  const isConfigured =
    /\s(-[wkc]|--(workers?|threads|config))/.test(command) || files.includes("gunicorn.conf.py")
  const options = [
    /\s(-b|--bind)/.test(command) ? [] : `--bind=${address}:$PORT`,
    isConfigured ? [] : "--threads=8",
  ].flat()
  return options.length === 0 ? undefined : { GUNICORN_CMD_ARGS: `"${options.join(" ")} $GUNICORN_CMD_ARGS"` }
}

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

function serving(project: Project, dependencies: string): string | undefined {
  const depends = (name: string) => new RegExp(`^[\\s"']*${name}\\b`, "im").test(dependencies)
  const wsgi = project.files.find((file) => /^(\w[\w-]*\/)*wsgi\.py$/.test(file))
  const manage = findManagePy(project)
  if (wsgi !== undefined && (manage !== undefined || depends("gunicorn"))) {
    const base = posix.dirname(manage ?? ".")
    const path = base === "." ? "" : ` --pythonpath ${base}`
    const name =
      /\bapplication\b/.test(project.read(wsgi) ?? "") || manage !== undefined ? "application" : "app"
    return `python3 -m gunicorn ${moduleOf(posix.relative(base, wsgi))}:${name}${path} --threads 8 --bind ${address}:$PORT`
  }
  if (project.files.includes("manage.py")) return `python3 manage.py runserver ${address}:$PORT --noreload`
  return undefined
}

const moduleOf = (file: string): string => file.replace(/\.py$/, "").replaceAll("/", ".")
