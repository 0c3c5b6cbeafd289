import { expect } from "vitest"
import { readPolicy } from "../../config/read-policy.ts"
import { guessFor } from "./detect.ts"
import { pipelineFile } from "./pipeline-file.ts"
import type { Project } from "./project.ts"
import { buildText, startText } from "./shell-text.ts"
import { withConfiguration } from "./variables/configuration.ts"

type Files = Readonly<Record<string, string | object>>

export function projectOf(files: Files): Project {
  const text = (path: string) => {
    const content = files[path]
    return typeof content === "object" ? JSON.stringify(content) : content
  }
  return {
    files: Object.keys(files),
    read: text,
    isExecutable: (path) => text(path)?.startsWith("#!") === true,
  }
}

/** The first guess for a project without an image; the resulting immunity.yaml must be valid without a warning. */
export function planFor(files: Files, start?: string, folder?: string) {
  const project = projectOf(files)
  const guess = guessFor(project, start, folder)
  if (!guess) return undefined
  const plan = withConfiguration(project, guess)
  const file = pipelineFile({ ...plan, app: "shop", test: undefined, ports: [8101, 8102] })
  expect(readPolicy(file, { file: "immunity.yaml" })).toMatchObject({ warnings: [] })
  return plan
}

/** Like `planFor`, with `start` and `build` as the file has them. */
export function commandsFor(files: Files, start?: string, folder?: string) {
  const plan = planFor(files, start, folder)
  return plan && { ...plan, start: startText(plan) ?? plan.start, build: buildText(plan) || undefined }
}
