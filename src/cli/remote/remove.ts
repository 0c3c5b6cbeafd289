import type { AppSummary, AppView } from "../../api/contract/views.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { consent } from "../consent.ts"
import { commands } from "./command-table.ts"
import { send } from "./declared.ts"
import { type ActionOptions, timeoutOf, until } from "./follow.ts"
import { type Common, client } from "./target.ts"

/** Removes an application, or one of its regions, after confirmation, and waits until it is gone. */
export async function remove(
  app: string,
  options: ActionOptions & { readonly region?: string },
): Promise<void> {
  if (options.region !== undefined) return removeRegion(app, options.region, options)
  const limit = timeoutOf(options.timeout)
  const view = await fetchRemoval(app, options)
  if ("gone" in view) return print(options, { app, gone: true }, () => line(view.gone))
  const { removal, removed } = view
  // A removal that is already in progress only needs to be waited for.
  const done = removed ? {} : await requestRemoval(app, removal, options)
  if (options.detach)
    return print(options, done, () => line(removed ? `${app} is already being removed` : "accepted"))
  let gone = false
  await until(limit, `the removal of ${app}`, async () => {
    const apps = await client(options).get<readonly AppSummary[]>(`/v1/apps?q=${app}`)
    gone = !apps.some((known) => known.app === view.app)
    return gone
  })
  print(options, { ...done, app, gone }, () => {
    if (gone) line(`${app} is removed and its instances are stopped. Its history: ${historyOf(app, options)}`)
  })
  process.exitCode = gone ? exit.ok : exit.running
}

async function removeRegion(app: string, region: string, options: ActionOptions): Promise<void> {
  await consent(
    options,
    `remove the region ${region} of ${app}`,
    commands["remove-region"].consequences?.({ region }) ?? [],
  )
  const done = await send(options, "remove-region", { app, region, reason: options.reason })
  print(options, done, () => line("accepted"))
}

/** The application or, if it was already removed, the server's message about that. */
function fetchRemoval(app: string, options: ActionOptions): Promise<AppView | { readonly gone: string }> {
  const view = client(options).get<AppView>(`/v1/apps/${app}`)
  return view.catch((error: unknown) => {
    if (error instanceof Stop && error.problem === "removed")
      return { gone: `Nothing to remove: ${error.message}.` }
    throw error
  })
}

async function requestRemoval(
  app: string,
  removal: AppView["removal"],
  options: ActionOptions,
): Promise<object> {
  if (removal.refused !== undefined) throw new Stop(exit.refused, `cannot remove ${app}: ${removal.refused}`)
  await consent(options, `remove ${app}`, removal.consequences)
  return send(options, "remove-app", { app, reason: options.reason })
}

const historyOf = (app: string, options: Common): string => `${client(options).url}/a/${app}/timeline`
