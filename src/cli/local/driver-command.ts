import type { Command } from "commander"
import { executable } from "../../installation/executable.ts"
import { exit, Stop } from "../../lib/exit.ts"
import type { RuleResult } from "../../tools/driver-check/check.ts"

type Options = { readonly json?: boolean; readonly only?: string; readonly patience: string }

/** Checks a driver against the rules that `serve --compute script` relies on. */
export function addDriverCommand(program: Command): void {
  program
    .command("driver")
    .description("Work with drivers, which run instances on other platforms")
    .command("check <driver>")
    .description("Test a driver against the contract in docs/platforms/writing-a-driver.md")
    .option(
      "--only <families>",
      "a comma-separated list of protocol, start, stop, end, survival, drift, refusal, forget",
    )
    .option("--patience <seconds>", "the time limit of each call", "30")
    .option("--json", "print JSON")
    .action(check)
}

async function check(file: string, options: Options): Promise<void> {
  const { checkDriver, families } = await import("../../tools/driver-check/check.ts")
  const only = options.only?.split(",") ?? []
  const unknown = only.filter((family) => !families.includes(family))
  if (unknown.length > 0)
    throw new Stop(exit.usage, `--only ${unknown.join()}: choose among ${families.join(", ")}`)
  const timeout = Number(options.patience)
  if (!(timeout > 0))
    throw new Stop(exit.usage, `--patience ${options.patience} is not a number of seconds above 0`)
  const began = performance.now()
  const chosen = { file: executable(file), only, patienceMs: timeout * 1_000 }
  const findings = await checkDriver(chosen, options.json ? undefined : print)
  const seconds = Math.round((performance.now() - began) / 100) / 10
  const count = (result: RuleResult["result"]) =>
    findings.filter((finding) => finding.result === result).length
  const counts = { kept: count("kept"), broken: count("broken"), notAsked: count("not-asked") }
  const ok = counts.broken === 0
  if (options.json)
    process.stdout.write(`${JSON.stringify({ driver: file, ok, ...counts, seconds, rules: findings })}\n`)
  else
    process.stdout.write(
      `\n${counts.kept} passed, ${counts.broken} failed, ${counts.notAsked} skipped, in ${seconds}s\n`,
    )
  if (!ok) process.exitCode = exit.badEnd
}

const labels = { kept: "passed", broken: "failed", "not-asked": "skipped" } as const

function print({ family, rule, result, found, because, advice }: RuleResult): void {
  process.stdout.write(`${labels[result].padEnd(10)} ${family.padEnd(9)} ${rule}\n`)
  const more = (word: string, text: string) => process.stdout.write(`${" ".repeat(21)}${word}: ${text}\n`)
  if (found !== undefined) more(result === "broken" ? "found" : "reason", found.split("\n").join(" "))
  if (result !== "broken") return
  more("impact", because)
  more("fix", advice)
}
