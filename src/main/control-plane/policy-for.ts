import { readPolicy } from "../../config/read-policy.ts"
import type { ReadPolicy } from "../../engine/dependencies.ts"

/** Reads the immunity.yaml of a commit for the application that it was added under. */
export function policyFor(
  text: string | undefined,
  pins: string | undefined,
  app: string,
  folder?: string,
): ReturnType<ReadPolicy> {
  if (text === undefined)
    return {
      problems: ["there is no immunity.yaml at this commit; commit the file that immunity init writes"],
    }
  const read = readPolicy(text, { file: "immunity.yaml", pins, folder })
  if ("problems" in read) {
    return {
      problems: read.problems
        .filter((problem) => problem.severity === "error")
        .map(
          (problem) => `${problem.file}:${problem.line}:${problem.column} ${problem.code} ${problem.message}`,
        ),
    }
  }
  if (read.policy.app !== app) {
    return {
      problems: [
        `immunity.yaml has app: ${read.policy.app}, but this application is named ${app}; change it to app: ${app}, or add the repository again (immunity app add URL --name ${read.policy.app})`,
      ],
      meantFor: read.policy.app,
    }
  }
  return { policy: read.policy }
}
