import { existsSync, readFileSync, statSync } from "node:fs"
import { explorePolicy } from "../../config/explore.ts"
import { printProblems } from "../../config/problem.ts"
import { readPolicy } from "../../config/read-policy.ts"
import { decodeText } from "../../core/model/decode-text.ts"
import type { ExplorePolicy, Policy } from "../../core/model/policy.ts"
import { declaredChanges } from "../../core/releases/intended-changes.ts"
import { engineSocket } from "../../installation/local-providers.ts"
import { filesAt, workingFiles } from "../../lib/commit-files.ts"
import { exit, Stop } from "../../lib/exit.ts"
import type { CommitFiles } from "../../ports/source.ts"
import { describeProject } from "../init/describe-project.ts"
import { verdictLines } from "../init/verdict.ts"
import { type Commit, fileAt } from "./commits.ts"

const fileName = "immunity.yaml"

type Policies = { readonly base: Policy; readonly head: Policy; readonly explore: ExplorePolicy }

/**
 * Each commit runs with its own immunity.yaml, or else with that of the working folder, whose key `explore` applies
 * to both. Without any, the trial of `init` finds out how to run the project.
 */
export async function policiesOf(base: Commit, head: Commit, config: string | undefined): Promise<Policies> {
  if (config !== undefined && !statSync(config, { throwIfNoEntry: false })?.isFile())
    throw new Stop(exit.usage, `--config ${config} is not a file; name an immunity.yaml, or omit the option`)
  const committed = (commit: Commit): Policy | undefined => {
    const text = config === undefined ? fileAt(commit, fileName) : undefined
    return text === undefined
      ? undefined
      : policyIn(text, `${commit.id.slice(0, 7)}:${fileName}`, () => filesAt(commit.id, fileName))
  }
  const file = config ?? fileName
  const local = existsSync(file)
    ? policyIn(decodeText(readFileSync(file)), file, () => workingFiles(fileName))
    : undefined
  const own = committed(head) ?? local ?? (await policyByTrial())
  const accept = declaredChanges(own) ?? []
  const explore = local?.explore ?? own.explore ?? { ...explorePolicy({}), accept }
  return { base: committed(base) ?? own, head: own, explore }
}

function policyIn(text: string, file: string, files: () => CommitFiles): Policy {
  const read = readPolicy(text, { file, files })
  if ("policy" in read) return read.policy
  throw new Stop(exit.config, printProblems(read.problems, text))
}

async function policyByTrial(): Promise<Policy> {
  process.stderr.write(
    `There is no ${fileName}, so a trial run finds out how to build and start the project.\n`,
  )
  const from = (await engineSocket()) === undefined ? "source" : undefined
  const { file, verdict } = await describeProject({ trial: true, from, api: true, exploration: "assume" })
  if (verdict?.kind === "works" || verdict?.kind === "unconfirmed")
    return policyIn(file, fileName, () => workingFiles(fileName))
  throw new Stop(
    exit.undecided,
    [
      ...(verdict ? verdictLines(verdict) : []),
      "Nothing was compared, because the project did not start. Run immunity init, correct the file, and try again.",
    ].join("\n"),
  )
}
