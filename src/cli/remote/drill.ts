import type { AppView } from "../../api/contract/views.ts"
import { exit } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { consent } from "../consent.ts"
import { commands } from "./command-table.ts"
import { send } from "./declared.ts"
import { type ActionOptions, timeoutOf, until } from "./follow.ts"
import { client } from "./target.ts"

/** Starts a drill and waits for its result. */
export async function drill(
  app: string,
  options: ActionOptions & { readonly region?: string },
): Promise<void> {
  const limit = timeoutOf(options.timeout)
  const { region, reason } = options
  const fetchApp = () => client(options).get<AppView>(`/v1/apps/${app}`)
  await consent(
    options,
    `run a disaster-recovery drill for ${region ?? "a region"} of ${app}`,
    commands.drill.consequences?.({ region }) ?? [],
  )
  const done = await send(options, "drill", { app, region, reason })
  if (options.detach) return print(options, done, () => line("accepted"))
  const begun = await fetchApp()
  const number = begun.drill?.number ?? begun.drills[0]?.number
  let view = begun
  await until(limit, `the drill of ${app}`, async () => {
    view = await fetchApp()
    return view.drill === undefined
  })
  const ended = view.drills.find((known) => known.number === number)
  if (!ended || view.drill) {
    process.exitCode = exit.running
    return
  }
  print(options, ended, () => line(ended.sentence))
  process.exitCode =
    ended.state === "passed" ? exit.ok : ended.state === "failed" ? exit.badEnd : exit.undecided
}
