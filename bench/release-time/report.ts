import type { FixedCosts } from "./fixed-costs.ts"
import type { RateResult } from "./measure-rate.ts"
import type { UsersResult } from "./measure-users.ts"

/** Prints a Markdown table with a column for each rate. */
export function printReport({ application, status }: FixedCosts, runs: readonly RateResult[]): void {
  const row = (name: string, cell: (run: RateResult) => string | number | undefined): void =>
    console.log(`| ${name} | ${runs.map((run) => cell(run) ?? "-").join(" | ")} |`)
  row("requests per second", ({ rate, measuredRate }) => `${rate} (measured: ${measuredRate})`)
  console.log(`|${"---|".repeat(runs.length + 1)}`)
  row("**harmless commit**", ({ outcome }) => outcome)
  for (const name of phaseNames(runs))
    row(name, ({ phases }) => seconds(phases.find((phase) => phase.name === name)?.ms))
  row("total", ({ totalMs }) => seconds(totalMs))
  row("total without the application's own build and start", ({ netMs }) => seconds(netMs))
  row("commit to the canary's first request", ({ firstCanaryRequestMs }) => seconds(firstCanaryRequestMs))
  row("**commit that fails every request**", ({ rollback }) => rollback?.outcome)
  row("first traffic to the verdict", ({ rollback }) => seconds(rollback?.verdictMs))
  row("verdict to the canary's last request", ({ rollback }) => seconds(rollback?.lastRequestMs))
  row("requests to the canary after the verdict", ({ rollback }) => rollback?.requestsAfterVerdict)
  row("verdict to the router's confirmation", ({ rollback }) => seconds(rollback?.confirmedMs))
  console.log(
    `\nWithout Immunity, the application builds in ${seconds(application.buildMs)} and starts in ${seconds(application.startMs)}.`,
    `\n\`immunity status\` takes ${status.statusMs}ms, ${status.ratio.toFixed(2)} times Node's start (${status.nodeMs}ms).`,
  )
}

export const describeUsers = ({
  users,
  outcome,
  requestsPerSecond,
  load,
  totalMs,
  phases,
}: UsersResult): string =>
  `${users} users (${requestsPerSecond} requests per second, load ${load}): ${outcome} after ${seconds(totalMs)}` +
  phases.map(({ name, ms }) => `\n  ${name}: ${seconds(ms)}`).join("")

/** Rollouts may have different steps, so each new name is placed after the phase that preceded it. */
function phaseNames(runs: readonly RateResult[]): readonly string[] {
  const names: string[] = []
  for (const { phases } of runs)
    for (const [at, { name }] of phases.entries())
      if (!names.includes(name)) names.splice(names.indexOf(phases[at - 1]?.name ?? "") + 1, 0, name)
  return names
}

const seconds = (ms: number | undefined): string | undefined =>
  ms === undefined ? undefined : `${(ms / 1_000).toFixed(2)}s`
