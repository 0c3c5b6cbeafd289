import type { Command } from "commander"
import type { SimulateOptions } from "../../tools/simulate/simulate.ts"

export function addSimulateCommand(program: Command): void {
  program
    .command("simulate")
    .description("Compare the errors and latency of a canary and a baseline from two CSV files")
    .requiredOption("--canary <file>", "measurements of the new version")
    .requiredOption("--control <file>", "measurements of the old version at the same time")
    .option("--svg <file>", "write the chart to this file")
    .option("--json", "print JSON")
    .option("--tolerate-errors <amounts>", "the tolerated increase over the baseline", "20%,0.5pp")
    .option("--tolerate-latency <amounts>", "the tolerated increase over the baseline", "25%,20ms")
    .addHelpText(
      "after",
      "\nExit codes: 0 good, 5 worse, 7 inconclusive. File format: docs/advanced.md#analyze-recorded-measurements",
    )
    .action(async (options: SimulateOptions) => {
      const { simulate } = await import("../../tools/simulate/simulate.ts")
      simulate(options)
    })
}
