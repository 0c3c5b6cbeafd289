import type { Command } from "commander"
import type { AppView, RolloutView } from "../../api/contract/views.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { consent } from "../consent.ts"
import { group } from "../groups.ts"
import { commands } from "./command-table.ts"
import { send } from "./declared.ts"
import { appName, base, type Common, client, split } from "./target.ts"

type ActionOptions = Common & { readonly reason: string; readonly yes?: boolean }

/** The command that lists the responses that changed since the previous release. */
export function addResponses(program: Command): void {
  const responses = group(program, "responses").alias("answers")
  base(
    responses,
    "list <rollout>",
    "List the responses that changed in a rollout, or in an application's latest comparison",
  ).action(async (target: string, options: Common) => {
    const view = await viewOf(options, target)
    const { answers: found } = view
    print(options, found, () => {
      for (const path of found?.paths ?? [])
        line(
          `${path.state.padEnd(9)} ${path.entry ?? `${path.endpoint} ${path.path}`.trim()}  ${path.because}`,
        )
      const withdrawable = new Set(found?.withdrawable)
      for (const path of found?.accepted ?? [])
        line(`accepted  ${path}${withdrawable.has(path) ? "" : "  by its commit"}`)
      if (!found)
        line(
          "No changes were found. Values in response bodies are not compared: that needs a mirrored region and responses: in immunity.yaml.",
        )
      else if (found.paths.length + found.accepted.length === 0)
        line("No response changed in the new release.")
    })
  })
}

export const accept = (target: string, paths: readonly string[], options: ActionOptions): Promise<void> =>
  change("accept-answers", target, paths, options)

export const withdraw = (target: string, paths: readonly string[], options: ActionOptions): Promise<void> =>
  change("withdraw-answers", target, paths, options)

async function change(
  name: "accept-answers" | "withdraw-answers",
  target: string,
  paths: readonly string[],
  options: ActionOptions,
): Promise<void> {
  const view = await viewOf(options, target)
  const { app, summary } = view
  const { number, commit } = summary
  const what = `${name === "accept-answers" ? "accept" : "withdraw accepted"} changes of ${commit}`
  await consent(options, what, commands[name].consequences?.({ paths, commit }) ?? [])
  const done = await send(options, name, { app, n: String(number), paths, reason: options.reason })
  if (options.json || name === "withdraw-answers") return print(options, done, () => line("withdrawn"))
  line("accepted")
  for (const note of notesOn(view, await viewOf(options, `${app}#${number}`))) line(note, "wait")
}

/** An entry may be meant for a later finding, so one that matches none is not an error. */
function notesOn(before: RolloutView, after: RolloutView): readonly string[] {
  const openIn = ({ account }: RolloutView) =>
    (account?.found ?? []).filter(({ entry, state }) => entry !== undefined && state !== "accepted")
  const open = openIn(after)
  return [
    ...(open.length > 0 && open.length === openIn(before).length
      ? ["This matches none of the findings so far. If it is misspelled, withdraw it."]
      : []),
    ...open.flatMap(({ entry, state }) => (state === "proven" ? `Not accepted: ${entry}` : [])),
  ]
}

async function viewOf(options: Common, target: string): Promise<RolloutView> {
  const { app, number } = target.includes("#") ? split(target) : await newest(options, appName(target))
  return client(options).get<RolloutView>(`/v1/apps/${app}/rollouts/${number}`)
}

/** The newest rollout with a difference, or else the newest that compares responses. */
async function newest(options: Common, app: string): Promise<{ app: string; number: string }> {
  const { rollouts } = await client(options).get<AppView>(`/v1/apps/${app}`)
  if (!rollouts[0]) throw new Stop(exit.undecided, `${app} has no rollout yet`)
  let comparing: number | undefined
  for (const { number } of rollouts.slice(0, 10)) {
    const view = await client(options).get<RolloutView>(`/v1/apps/${app}/rollouts/${number}`)
    if (view.answers && view.answers.paths.length > 0) return { app, number: String(number) }
    if (view.answers) comparing ??= number
  }
  return { app, number: String(comparing ?? rollouts[0].number) }
}
