import { commands } from "../../api/contract/commands.ts"
import type { AppView, RouteView } from "../../api/contract/views.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { consent } from "../consent.ts"
import { send } from "./declared.ts"
import { type ActionOptions, until } from "./follow.ts"
import { client } from "./target.ts"

type Options = ActionOptions & { readonly region?: string; readonly message?: string }

const confirmWithin = 30_000

/** Returns only when the routers have applied the change, so that a script can safely continue. */
export async function setMaintenance(mode: "on" | "off", app: string, options: Options): Promise<void> {
  const name = mode === "on" ? "start-maintenance" : "end-maintenance"
  await consent(
    options,
    `${mode === "on" ? "start" : "end"} maintenance of ${app}`,
    commands[name].consequences?.(options) ?? [],
  )
  const done = await send(options, name, { ...options, app })
  const { regions } = await client(options).get<AppView>(`/v1/apps/${app}`)
  const closed = regions.flatMap((region) => (region.maintenance ? [region.name] : []))
  let isApplied = false
  await until(confirmWithin, "the change", async () => {
    const routes = await client(options).get<RouteView[]>(`/v1/apps/${app}/routes`)
    isApplied =
      routes.length > 0 &&
      routes.every(({ region, maintenance }) => closed.includes(region) === (maintenance !== undefined))
    return isApplied
  })
  if (!isApplied)
    throw new Stop(
      exit.running,
      `the change is saved, but the router has not confirmed it. Check immunity status ${app}, and restart the router if it predates an upgrade`,
    )
  print(options, done, () =>
    line(closed.length > 0 ? `Maintenance is on in ${closed.join(", ")}.` : "Maintenance is off."),
  )
}
