import type { Step } from "./plan.ts"
import type { Project } from "./project.ts"

export const pythonPackages = ".packages"
export const pipInstall = `python3 -m pip install --target ${pythonPackages}`

export type PythonInstall = {
  readonly file: string
  /** The text that names the dependencies. */
  readonly text: string
  /** Installs them, together with further packages. */
  readonly step: (more: readonly string[]) => Step
  readonly notes: readonly string[]
}

const requirementFiles: readonly string[] = [
  "requirements.txt",
  ...["production", "prod", "base"].flatMap((name) => [
    `requirements/${name}.txt`,
    `requirements-${name}.txt`,
  ]),
]

/** Each tool turns its own files into requirements for pip. It is installed outside the artifact. */
const tools = {
  uv: {
    packages: "uv",
    lock: "uv.lock",
    export: "uv export --frozen --no-dev --no-emit-project --no-hashes",
    resolve: "uv pip compile pyproject.toml",
  },
  poetry: {
    packages: "poetry poetry-plugin-export",
    lock: "poetry.lock",
    export: "poetry export --without-hashes",
    resolve: "poetry lock >&2 && poetry export --without-hashes",
  },
  pipenv: {
    packages: "pipenv",
    lock: "Pipfile.lock",
    export: "pipenv requirements",
    resolve: "pipenv lock >&2 && pipenv requirements",
  },
} as const
const toolNames = ["uv", "poetry", "pipenv"] as const

/** How to install the dependencies that a project declares; undefined if it has no such file. */
export function pythonInstall(project: Project): PythonInstall | undefined {
  const has = (file: string): boolean => project.files.includes(file)
  const locked = toolNames.find((name) => has(tools[name].lock))
  const file = locked ? undefined : requirementFiles.find(has)
  if (file !== undefined) return fromRequirements(project, file)
  const pyproject = project.read("pyproject.toml") ?? ""
  const name =
    locked ??
    (pyproject.includes("[tool.poetry.dependencies]")
      ? "poetry"
      : has("Pipfile") && !pyproject.includes("dependencies")
        ? "pipenv"
        : "uv")
  const manifest = name === "pipenv" ? "Pipfile" : "pyproject.toml"
  if (!has(manifest)) return undefined
  const tool = tools[name]
  const list = '"$HOME/requirements.txt"'
  const write = `python3 -m pip install --quiet --target "$HOME/tools" ${tool.packages} && (export PYTHONPATH="$HOME/tools" PATH="$HOME/tools/bin:$PATH"; ${locked ? tool.export : tool.resolve}) >${list}`
  return {
    file: locked ? tool.lock : manifest,
    text: project.read(manifest) ?? "",
    step: (more) => ({
      run: `test -d ${pythonPackages} || { ${write} && ${[pipInstall, "-r", list, ...more].join(" ")}; }`,
    }),
    notes: locked
      ? []
      : [`there is no lock file, so each build installs the latest versions; run ${name} lock and commit it`],
  }
}

function fromRequirements(project: Project, file: string): PythonInstall {
  const text = project.read(file) ?? ""
  const included = project.files.filter(
    (one) => /^requirements.*\.txt$/.test(one) && text.includes(one.replace(/.*\//, "")),
  )
  // The package cache notices changes only in the first of these files.
  const guard = file === "requirements.txt" && included.length === 0 ? `test -d ${pythonPackages} || ` : ""
  return {
    file,
    text: [text, ...included.map(project.read)].join("\n"),
    step: (more) => ({ run: [`${guard}${pipInstall} -r ${file}`, ...more].join(" ") }),
    notes: [],
  }
}
