import { expect } from "vitest"
import { readPolicy } from "../../config/read-policy.ts"
import { guessesFor } from "./detect.ts"
import { pipelineFile } from "./pipeline-file.ts"
import type { Project } from "./project.ts"

type Files = Readonly<Record<string, string | object>>

export function projectOf(files: Files): Project {
  const text = (path: string) => {
    const content = files[path]
    return typeof content === "object" ? JSON.stringify(content) : content
  }
  return {
    files: Object.keys(files).filter((path) => !path.startsWith("node_modules/")),
    installed: (folder) => Object.keys(files).filter((path) => path.startsWith(`${folder}/`)),
    read: text,
    kindOf: (path) => (text(path)?.startsWith("#!") ? "script" : "plain"),
  }
}

/** Detects a project with these files; the resulting immunity.yaml must be valid without a warning. */
export function found(files: Files, start?: string, folder?: string) {
  const [known] = guessesFor(projectOf(files), start, folder)
  if (!known) return undefined
  const file = pipelineFile({ ...known, app: "shop", test: undefined, ports: [8101, 8102] })
  expect(readPolicy(file, { file: "immunity.yaml" })).toMatchObject({ warnings: [] })
  return known
}
