import type { Project } from "./project.ts"

const sourcePath = /(?<!\.min)\.([cm]?[jt]sx?|svelte|astro|py|go|rb|rs|php)$|(^|\/)bin\/[\w-]+$/
const testPath =
  /(^|\/)(tests?|__tests__|spec|docs?|examples?|benchmarks?)\/|[._-](test|spec)\.|\.d\.[cm]?ts$/
const maxCharacters = 8 * 1024 ** 2

export const isSource = (file: string): boolean => sourcePath.test(file)
export const isTest = (file: string): boolean => testPath.test(file)

/** The concatenated text of all source files, without tests. */
export function sourceOf(project: Project, files: readonly string[]): string {
  const parts: string[] = []
  let length = 0
  for (const file of files) {
    if (!isSource(file) || isTest(file)) continue
    const text = project.read(file) ?? ""
    parts.push(text)
    length += text.length
    if (length > maxCharacters) break
  }
  return parts.join("\n")
}
