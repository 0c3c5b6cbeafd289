import type { Command } from "commander"
import type { AppView } from "../../api/contract/views.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { consent } from "../consent.ts"
import { group } from "../groups.ts"
import { clock } from "../print.ts"
import { commands } from "./command-table.ts"
import { send } from "./declared.ts"
import type { ActionOptions } from "./follow.ts"
import { appName, base, type Common, client } from "./target.ts"

export function addLocks(program: Command): void {
  base(
    group(program, "lock"),
    "check [app]",
    `Exit with ${exit.refused} if the application is locked or paused`,
  ).action(async (name: string | undefined, options: Common) => {
    const { app, external, locks, paused, todo } = await client(options).get<AppView>(
      `/v1/apps/${appName(name)}`,
    )
    const blocked = external ? external.blocked : (locks[0]?.because ?? paused)
    if (blocked) throw new Stop(exit.refused, `deployments of ${app} are blocked: ${blocked}\n${todo}`)
    print(options, { ok: true }, () => line(`${app} can be deployed`))
  })
  base(group(program, "lock"), "list [app]", "List the locks").action(
    async (name: string | undefined, options: Common) => {
      const { locks } = await client(options).get<AppView>(`/v1/apps/${appName(name)}`)
      print(options, locks, () => {
        for (const held of locks)
          line(`${held.id}  ${held.scope}  ${clock(held.at)}  ${held.by}: ${held.because}`)
        if (locks.length === 0) line("nothing is locked")
      })
    },
  )
}

/** Releases the newest lock where no id is given. */
export async function unlock(
  app: string,
  id: string | undefined,
  options: ActionOptions & { readonly preventive?: string; readonly finding?: string },
): Promise<void> {
  const { locks } = await client(options).get<AppView>(`/v1/apps/${app}`)
  const held = id === undefined ? locks.at(-1) : locks.find((known) => String(known.id) === id)
  if (!held)
    throw new Stop(
      exit.usage,
      id === undefined ? `${app} is not locked` : `${app} has no lock ${id}; see: immunity lock list ${app}`,
    )
  await consent(options, `release lock ${held.id} of ${app}`, [
    `it was locked by ${held.by}: ${held.because}`,
    ...(commands.unlock.consequences?.({}) ?? []),
  ])
  const { reason, preventive, finding } = options
  const done = await send(options, "unlock", { app, id: String(held.id), reason, preventive, finding })
  print(options, done, () => line("accepted"))
}
