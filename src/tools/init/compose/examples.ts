import { posix } from "node:path"
import { readEnvFile } from "../../../config/compose/env-files.ts"
import type { Project } from "../project.ts"
import { envFile } from "../variables/catalog.ts"

const exampleWord = /[._-]?(example|sample|template|dist|defaults?)[._-]?/i

/** The committed example of a file, such as config.example.json. An env file may have one for another environment. */
export function exampleOf({ files }: Project, path: string): string | undefined {
  const bare = (file: string): string =>
    posix
      .basename(file)
      .replace(exampleWord, "")
      .replaceAll(/[._-]|uction/g, "")
  const inFolder = (folder: string): readonly string[] =>
    files.filter((file) => posix.dirname(file) === folder && exampleWord.test(posix.basename(file)))
  const [siblings, top] = [inFolder(posix.dirname(path)), inFolder(".")]
  const wanted = envFile.test(path) ? [`${bare(path)}prod`, bare(path), "envprod", "env"] : [bare(path)]
  return (envFile.test(path) ? [siblings, top] : [siblings])
    .flatMap((among) => wanted.map((name) => among.find((file) => bare(file) === name)))
    .find(Boolean)
}

/** The values in the example of an env file. */
export function examplesFor(project: Project, path: string): ReadonlyMap<string, string> {
  const example = exampleOf(project, path)
  const entries = example === undefined ? [] : [...readEnvFile(project, example)]
  return new Map(
    entries.map(([name, { text, unset }]) => [name, unset.length > 0 && !text.includes("://") ? "" : text]),
  )
}
