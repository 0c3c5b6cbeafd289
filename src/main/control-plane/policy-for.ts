import { readPolicy } from "../../config/read-policy.ts"
import type { ReadPolicy } from "../../engine/dependencies.ts"
import type { CommitFiles } from "../../ports/source.ts"

/** Reads the immunity.yaml of a commit for an application, which it may call by any of its names. */
export function policyFor(
  text: string | undefined,
  pins: string | undefined,
  names: readonly string[],
  folder?: string,
  files?: CommitFiles | "unread",
): ReturnType<ReadPolicy> {
  if (text === undefined)
    return {
      problems: ["there is no immunity.yaml at this commit; commit the file that immunity init writes"],
      lacksFile: true,
    }
  const read = readPolicy(text, {
    file: "immunity.yaml",
    pins,
    folder,
    files: typeof files === "object" ? () => files : files,
  })
  if ("problems" in read) {
    return {
      problems: read.problems
        .filter((problem) => problem.severity === "error")
        .map(
          (problem) => `${problem.file}:${problem.line}:${problem.column} ${problem.code} ${problem.message}`,
        ),
      ...(read.needsFiles && { needsFiles: true }),
    }
  }
  const [identifier = read.policy.app] = names
  const app = names.at(-1)
  if (!names.includes(read.policy.app)) {
    return {
      problems: [
        `immunity.yaml has app: ${read.policy.app}, but this application is named ${app}; change it to app: ${app}, or rename the application (immunity app rename ${app} ${read.policy.app} --reason WHY)`,
      ],
      meantFor: read.policy.app,
    }
  }
  return { policy: { ...read.policy, app: identifier } }
}
