import type { Command } from "commander"
import type { AppSummary, AppView } from "../../api/contract/views.ts"
import { line, print } from "../../lib/terminal.ts"
import { base, type Common, client } from "./target.ts"

/** Lists the serving releases, a row for each region. */
export function addLs(program: Command): void {
  base(program, "ls [app]", "List the live release of each region").action(
    async (name: string | undefined, options: Common) => {
      const api = client(options)
      const names =
        name === undefined ? (await api.get<AppSummary[]>("/v1/apps")).map(({ app }) => app) : [name]
      const apps = await Promise.all(names.map((app) => api.get<AppView>(`/v1/apps/${app}`)))
      const rows = apps.flatMap(({ app, regions }) =>
        regions.map(({ name: region, serving, ready, size, listen, hosts }) => ({
          app,
          region,
          serving,
          ready,
          size,
          listen,
          hosts,
        })),
      )
      const stages = apps.flatMap(({ pipeline }) => pipeline)
      print(options, rows, () => {
        for (const [i, { app, region, size, listen, hosts }] of rows.entries()) {
          // Unlike a region, a stage reports its first release while that is still baking.
          const { serving, ready = 0 } = stages[i] ?? {}
          const release = serving ? `${serving.commit} ${serving.subject}` : "no release"
          line(
            `${app.padEnd(16)} ${region.padEnd(12)} ${ready}/${size} ready  ${(hosts?.join(",") ?? listen).padEnd(16)} ${release}`,
          )
        }
        for (const { app } of apps.filter(({ regions }) => regions.length === 0))
          line(`${app.padEnd(16)} has no region yet. To see why, run: immunity status ${app}`)
        if (apps.length === 0) line("No applications yet. Add one with: immunity app add URL")
      })
    },
  )
}
