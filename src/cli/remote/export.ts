import type { Command } from "commander"
import type { RouteView } from "../../api/contract/views.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { group } from "../groups.ts"
import { nginxConfiguration, nginxLacks } from "./nginx.ts"
import { rolloutTarget } from "./rollout-target.ts"
import { appName, base, type Common, client } from "./target.ts"

/** Commands that print the current state for other programs. */
export function addExport(program: Command): void {
  const exported = group(program, "export")
  base(
    exported,
    "comparison <rollout>",
    "Print a rollout's measurements as input for immunity judge --stream",
  )
    .option("--stage <stage>", "mirroring, shifting, baking or watching", "shifting")
    .action(async (target: string, options: Common & { stage: string }) => {
      const { app, number } = await rolloutTarget(target, "export", options)
      const query = new URLSearchParams({ stage: options.stage })
      const lines = await client(options).get<unknown[]>(
        `/v1/apps/${app}/rollouts/${number}/comparison?${query}`,
      )
      for (const one of lines) process.stdout.write(`${JSON.stringify(one)}\n`)
    })
  base(
    exported,
    "proof <rollout>",
    "Print a rollout's measurements and verdicts, for: immunity verify",
  ).action(async (target: string, options: Common) => {
    const { app, number } = await rolloutTarget(target, "export", options)
    const proof = await client(options).get(`/v1/apps/${app}/rollouts/${number}/proof`)
    process.stdout.write(`${JSON.stringify(proof)}\n`)
  })
  base(exported, "nginx [app]", "Print the current pools and weights as an nginx configuration").action(
    async (given: string | undefined, options: Common) => {
      const app = appName(given)
      const routes = await client(options).get<RouteView[]>(`/v1/apps/${app}/routes`)
      if (routes.length === 0) throw new Stop(exit.undecided, `${app} has no routes yet`)
      // Warnings go to stderr, so that they are seen when the configuration is piped.
      if (!options.json)
        for (const lack of nginxLacks(routes))
          process.stderr.write(`warning: nginx will behave differently: ${lack}\n`)
      process.stdout.write(
        options.json ? `${JSON.stringify(routes)}\n` : `${nginxConfiguration(app, routes)}\n`,
      )
    },
  )
}
