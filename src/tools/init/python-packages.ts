import { shellQuoted } from "../../core/model/shell.ts"
import type { Project } from "./project.ts"

export const pythonPackages = ".packages"
export const pipInstall = `python3 -m pip install --target ${pythonPackages}`

export type PythonInstall = {
  readonly file: string
  /** The text that names the dependencies. */
  readonly text: string
  /** More packages can be appended. Undefined if there are none. */
  readonly command: string | undefined
  readonly notes: readonly string[]
}

const requirementFiles: readonly string[] = [
  "requirements.txt",
  ...["production", "prod", "base"].flatMap((name) => [
    `requirements/${name}.txt`,
    `requirements-${name}.txt`,
  ]),
]

/** How to install the dependencies that a project declares; undefined if it has no such file. */
export function pythonInstall(project: Project): PythonInstall | undefined {
  const file = [...requirementFiles, "pyproject.toml", "Pipfile"].find((one) => {
    const text = project.read(one)
    return (
      text !== undefined &&
      (one !== "pyproject.toml" || text.includes("dependencies") || !project.files.includes("Pipfile"))
    )
  })
  if (file === undefined) return undefined
  const text = project.read(file) ?? ""
  if (file.endsWith(".txt")) {
    const included = project.files.filter(
      (one) => /^requirements.*\.txt$/.test(one) && text.includes(one.replace(/.*\//, "")),
    )
    // The package cache notices changes only in the first of these files.
    const guard = file === "requirements.txt" && included.length === 0 ? `test -d ${pythonPackages} || ` : ""
    const all = [text, ...included.map(project.read)].join("\n")
    return { file, text: all, command: `${guard}${pipInstall} -r ${file}`, notes: [] }
  }
  const named = listedIn(text) ?? tableIn(text)
  const list = named.map(shellQuoted).join(" ")
  return {
    file,
    text: named.join("\n"),
    command: named.length === 0 ? undefined : `test -d ${pythonPackages} || ${pipInstall} ${list}`,
    notes:
      named.length === 0
        ? []
        : [
            `build.command repeats the dependencies of ${file}, and uses no lock file; to follow later changes, export them to requirements.txt before you run init`,
          ],
  }
}

/** The list `dependencies` of pyproject.toml. */
function listedIn(toml: string): readonly string[] | undefined {
  const list = /^dependencies\s*=\s*\[((?:\s*(?:"[^"]*"|'[^']*'|#.*|,))*)\s*\]/m.exec(toml)?.[1]
  if (list === undefined) return undefined
  return [...list.replaceAll(/^\s*#.*$/gm, "").matchAll(/"([^"]*)"|'([^']*)'/g)].map(
    ([, a, b]) => a ?? b ?? "",
  )
}

/** Poetry's or Pipenv's table of packages, as requirements for pip. */
function tableIn(toml: string): readonly string[] {
  const table =
    /^\[(?:tool\.poetry\.dependencies|packages)\]\s*$((?:\n(?!\[).*)*)/m.exec(
      toml.replaceAll("\r", ""),
    )?.[1] ?? ""
  return [...table.matchAll(/^"?([\w.-]+)"?\s*=\s*(.*)/gm)]
    .filter(
      ([, name, value = ""]) => name !== "python" && !/optional\s*=\s*true|\b(git|path)\s*=/.test(value),
    )
    .map(([, name, value = ""]) => {
      const extras = /extras\s*=\s*\[([^\]]+)\]/.exec(value)?.[1]?.replaceAll(/["' ]/g, "")
      const version = /(?:^|version\s*=\s*)["']([^"']*)/.exec(value)?.[1] ?? "*"
      return `${name}${extras ? `[${extras}]` : ""}${pipRange(version)}`
    })
}

function pipRange(version: string): string {
  const [, sign, lowest = ""] = /^([\^~]?)(\d[\w.*]*)$/.exec(version) ?? []
  if (sign === undefined) return version === "*" ? "" : version
  if (sign === "") return `==${lowest}`
  const numbers = lowest.split(".")
  const fixed = sign === "~" || numbers[0] === "0" ? 2 : 1
  return `>=${lowest},==${numbers.slice(0, fixed).join(".")}.*`
}
