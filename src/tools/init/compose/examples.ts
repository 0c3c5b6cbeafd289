import { posix } from "node:path"
import type { Project } from "../project.ts"

const exampleWords = ["example", "sample", "template", "dist", "default", "defaults", "tpl", "tmpl"]
const wordsOf = (path: string): readonly string[] => posix.basename(path).match(/[^._-]+/g) ?? []

/** The committed file beside this one whose name has one more word, such as .env.example or sample.env. */
export function exampleOf(project: Project, path: string): string | undefined {
  const [folder, name] = [posix.dirname(path), wordsOf(path).join()]
  const siblings = project.files.filter((file) => file !== path && posix.dirname(file) === folder).sort()
  const without = (word: string, file: string) => wordsOf(file).filter((one) => one.toLowerCase() !== word)
  return exampleWords.flatMap((word) =>
    siblings.filter((file) => wordsOf(file).join() !== name && without(word, file).join() === name),
  )[0]
}
