import type { Command } from "commander"
import type { KillSwitchView } from "../../api/contract/views.ts"
import { line, print } from "../../lib/terminal.ts"
import { base, type Common, client } from "./target.ts"

/** Shows the switch that stops every change of every application, on all control planes. */
export function addKillSwitch(program: Command): void {
  base(program, "kill-switch", "Show whether the kill switch, which stops all changes, is set")
    .enablePositionalOptions()
    .action(async (options: Common) => {
      const view = await client(options).get<KillSwitchView>("/v1/kill-switch")
      print(options, view, () => printKillSwitch(view))
    })
}

export function printKillSwitch({ set, because }: KillSwitchView): void {
  if (!set) line("not set: deployments and rollbacks run normally")
  for (const reason of because) line(`set: ${reason}`)
}
