import type { Command } from "commander"
import { printProblems } from "../../config/problem.ts"
import { readPolicy } from "../../config/read-policy.ts"
import type { Policy } from "../../core/model/policy.ts"
import type { Replayed } from "../../engine/learning/replay.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { appName, base, type Common, client, split } from "../remote/target.ts"
import { textOf } from "../remote/text-of.ts"

/** Commands that re-evaluate recorded measurements locally. */
export function addLearningCommands(program: Command): void {
  base(
    program,
    "verify <rollout>",
    "Repeat a rollout's analysis from its measurements, and report any difference",
  )
    .option("--file <file>", "verify the output of `immunity export proof`, offline")
    .action(async (target: string, options: Common & { readonly file?: string }) => {
      const { verify } = await import("../../engine/learning/verify.ts")
      const proof = options.file === undefined ? await proofOf(options, target) : textOf(options.file)
      const verified = verify(JSON.parse(proof))
      print(options, verified, () => {
        for (const difference of verified.differences) line(`! ${difference}`)
        if (verified.differences.length === 0)
          line(`${target}: all ${verified.looks} evaluations match the recorded results`)
      })
      if (verified.differences.length > 0) process.exitCode = exit.different
    })
  base(
    program,
    "replay [app]",
    "Show which past rollouts would have had a different outcome with a changed immunity.yaml",
  )
    .option("--policy <file>", "the changed immunity.yaml", "immunity.yaml")
    .action(async (name: string | undefined, options: Common & { readonly policy: string }) => {
      const policy = policyIn(options.policy)
      const { judgesOtherwise, replay, summaryOf } = await import("../../engine/learning/replay.ts")
      const all: Replayed[] = []
      for await (const text of client(options).lines(`/v1/apps/${appName(name)}/comparisons`)) {
        const { region, lines } = JSON.parse(text)
        const replayed = replay(lines, region, policy)
        if (replayed) all.push(replayed)
      }
      const { changed, unmeasured } = summaryOf(all)
      print(options, { rollouts: all.length, changed }, () => {
        for (const one of changed) line(judgesOtherwise(one))
        line(`${changed.length} of ${all.length} rollouts would have had a different outcome`)
        if (unmeasured.size > 0) line(`not measured at that time: ${[...unmeasured].join(", ")}`)
      })
    })
}

const proofOf = async (options: Common, target: string): Promise<string> => {
  const { app, number } = split(target)
  return JSON.stringify(await client(options).get(`/v1/apps/${app}/rollouts/${number}/proof`))
}

function policyIn(file: string): Policy {
  const text = textOf(file)
  const found = readPolicy(text, { file, files: "unread" })
  if ("problems" in found) throw new Stop(exit.config, printProblems(found.problems, text))
  return found.policy
}
