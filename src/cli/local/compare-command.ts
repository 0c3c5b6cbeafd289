import type { Command } from "commander"
import type { CompareOptions } from "../../tools/compare/compare.ts"

export function addCompareCommand(program: Command): void {
  program
    .command("compare")
    .description("Use two commits of the project in this folder in a browser, and report what changed")
    .argument("[base]", "the earlier commit, branch or tag", "HEAD~1")
    .argument("[head]", "the later one", "HEAD")
    .option("--config <file>", "use this file instead of each commit's immunity.yaml")
    .option("--report <file>", "write the HTML report to this file", "immunity-report.html")
    .option("--json", "print JSON")
    .addHelpText(
      "after",
      "\nIt builds and runs both commits on empty, disposable databases, and needs no server.\nExit codes: 0 no finding, 5 findings, 7 not explored. See docs/analysis/exploration.md",
    )
    .action(async (base: string, head: string, options: CompareOptions) => {
      const { compare } = await import("../../tools/compare/compare.ts")
      await compare(base, head, options)
    })
}
