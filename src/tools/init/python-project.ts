import { posix } from "node:path"
import { shellQuoted } from "../../core/model/shell.ts"
import { findManagePy } from "./django-project.ts"
import type { Found } from "./found.ts"
import { hostVariable as address, healthPath, listening } from "./listening.ts"
import type { Project } from "./project.ts"
import { sourceOf } from "./source.ts"

const folder = ".packages"
const install = `python3 -m pip install --target ${folder}`

/** `given`: a command from a Procfile or a stack; without one, only a project with a WSGI module is recognized. */
export function pythonProject(project: Project, given?: string): Found | undefined {
  const requirements = project.read("requirements.txt")
  const pyproject = project.read("pyproject.toml")
  const isDeclared = requirements !== undefined || pyproject !== undefined
  const isDjango = findManagePy(project) !== undefined
  if (!isDeclared && !isDjango && !/^(gunicorn|uvicorn) /.test(given ?? "")) return undefined
  const dependencies = `${requirements ?? ""}\n${pyproject ?? ""}`
  const command = given ?? serving(project, dependencies)
  if (command === undefined) return undefined
  const source = sourceOf(project, project.files)
  const listener = listening(asModule(withBind(command)), source)
  const missing = [
    ...(isDeclared || !isDjango ? [] : ["django"]),
    ...(/\bgunicorn\b/.test(command) && !/\bgunicorn\b/i.test(dependencies) ? ["gunicorn"] : []),
    ...(/\buvicorn\b/.test(command) && !/\buvicorn\b|fastapi\[(standard|all)/i.test(dependencies)
      ? ["uvicorn"]
      : []),
  ]
  const build = installing(requirements, pyproject ?? "")
  return {
    by: ["requirements.txt", "pyproject.toml"].find((file) => project.files.includes(file)) ?? "manage.py",
    start: listener.start,
    env: { ...listener.env, PYTHONPATH: folder },
    build: missing.length === 0 ? build : [build ?? install, ...missing].join(" "),
    health: healthPath(source),
    adapt: asModule,
    notes: buildNotes(project, missing),
    doubts: listener.doubts,
  }
}

const buildNotes = ({ files }: Project, missing: readonly string[]): readonly string[] => [
  ...missing.map(
    (name) =>
      `${name} is not a declared dependency, so the latest version is installed; pin it in requirements.txt`,
  ),
  ...(files.includes("package.json")
    ? ["package.json is not built; add its steps to build.command if the application needs them"]
    : []),
]

/** Makes a final gunicorn command listen on the instance's address. */
const withBind = (command: string): string =>
  /\bgunicorn\s[^;&|#'"]*$/.test(command) && !/\$\{?PORT\b/.test(command)
    ? `${command.replace(/\s(-b|--bind)[= ]\S+/, "")} --bind ${address}:$PORT`
    : command

function installing(requirements: string | undefined, pyproject: string): string | undefined {
  if (requirements !== undefined) return `test -d ${folder} || ${install} -r requirements.txt`
  const list = pyproject.match(/^dependencies\s*=\s*\[((?:\s*(?:"[^"]*"|'[^']*'|#.*|,))*)\s*\]/m)?.[1]
  const named = [...(list ?? "").replaceAll(/^\s*#.*$/gm, "").matchAll(/"([^"]*)"|'([^']*)'/g)]
  if (named.length > 0)
    return `test -d ${folder} || ${install} ${named.map(([, a, b]) => shellQuoted(a ?? b ?? "")).join(" ")}`
  // Installing a project as a package copies its code, so an earlier build is never reused for it.
  return /^\[tool\.poetry\.dependencies\]/m.test(pyproject) ? `${install} .` : undefined
}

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
    return `gunicorn ${moduleOf(posix.relative(base, wsgi))}:application${path} --threads 8 --bind ${address}:$PORT`
  }
  if (project.files.includes("manage.py")) return `python3 manage.py runserver ${address}:$PORT --noreload`
  return undefined
}

const moduleOf = (file: string): string => file.replace(/\.py$/, "").replaceAll("/", ".")
