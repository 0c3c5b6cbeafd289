import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { dirname, resolve } from "node:path"
import type { Command } from "commander"
import { printProblems } from "../../config/problem.ts"
import { publishedSchema } from "../../config/published-schema.ts"
import { readPolicy } from "../../config/read-policy.ts"
import { unavailableProtections } from "../../config/signals.ts"
import { decodeText } from "../../core/model/decode-text.ts"
import { treatments } from "../../core/rollout/treatment.ts"
import { workingFiles } from "../../lib/commit-files.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { repositoryAt } from "../../lib/local-repository.ts"
import { line } from "../../lib/terminal.ts"
import { deployedApps } from "../../tools/init/deployed-apps.ts"
import { conflictsWith } from "./conflicts.ts"
import { describeLoss, lossesOfFile } from "./file-losses.ts"
import { addInitCommand } from "./init/command.ts"
import { whatRuns } from "./what-runs.ts"

/** Commands that need no server. */
export function addConfigCommands(program: Command): void {
  program
    .command("validate [files...]")
    .description("Validate immunity.yaml, and report each error with its location and a fix")
    .option("--json", "print JSON")
    .action((files: string[], options: { json?: boolean }) =>
      validate(files.length > 0 ? files : ["immunity.yaml"], options.json === true),
    )
  program
    .command("schema")
    .description("Print the JSON Schema of immunity.yaml")
    .option("--out <file>", "write to this file")
    .action((options: { out?: string }) => {
      const text = `${JSON.stringify(publishedSchema(), null, 2)}\n`
      if (options.out) writeFileSync(options.out, text)
      else process.stdout.write(text)
    })
  addInitCommand(program)
}

async function validate(files: readonly string[], json: boolean): Promise<void> {
  const apps = await deployedApps()
  const found = files.map((file) => {
    if (!existsSync(file)) throw new Stop(exit.usage, `${file} does not exist; create it with: immunity init`)
    if (statSync(file).isDirectory()) throw new Stop(exit.usage, `${file} is a folder; specify a file`)
    const text = decodeText(readFileSync(file))
    const read = readPolicy(text, {
      file,
      folder: repositoryAt(dirname(resolve(file)))?.folder,
      files: () => workingFiles(file),
    })
    return {
      file,
      text,
      ...("problems" in read
        ? {
            ok: false,
            problems: read.problems,
            regions: [],
            runs: [],
            besides: [],
            unavailable: [],
            losses: [],
            ignored: [],
          }
        : {
            ok: true,
            problems: read.warnings,
            regions: treatments(read.policy),
            runs: whatRuns(read.policy),
            besides: conflictsWith(read.policy, apps),
            unavailable: unavailableProtections(read.policy),
            losses: lossesOfFile(resolve(file), read.policy),
            ignored: read.ignored ?? [],
          }),
    }
  })
  if (json) process.stdout.write(`${JSON.stringify(found.map(({ text: _, ...report }) => report))}\n`)
  else {
    for (const {
      file,
      text,
      problems,
      ok,
      regions,
      runs,
      besides: report,
      unavailable,
      losses,
      ignored,
    } of found) {
      if (problems.length > 0) for (const row of printProblems(problems, text).split("\n")) line(row)
      if (ok) line(`${file} is valid`)
      for (const one of runs) line(`  ${one}`)
      for (const { region, treatment } of regions) line(`  ${region}: ${treatment}`)
      for (const one of ignored) line(`  ignored: ${one}`)
      for (const one of [...losses.map(describeLoss), ...report, ...unavailable]) line(`! ${one}`)
    }
  }
  if (found.some(({ ok }) => !ok)) process.exitCode = exit.config
}
