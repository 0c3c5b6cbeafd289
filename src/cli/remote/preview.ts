import type { Previewed } from "../../api/contract/fields.ts"
import type { AppView, RouteView } from "../../api/contract/views.ts"
import { exit } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { minute } from "../print.ts"
import { send } from "./declared.ts"
import { timeoutOf, until } from "./follow.ts"
import { type Common, client } from "./target.ts"

type Options = Common & { readonly for?: string; readonly detach?: boolean; readonly timeout?: string }

/** Shows a branch, and waits for its address. */
export async function preview(of: string, branch: string, options: Options): Promise<void> {
  const minutes = options.for === undefined ? undefined : timeoutOf(options.for) / 60_000
  const added = await send<Previewed>(options, "preview", { app: of, branch, minutes })
  const { app } = added
  if (minutes === 0) return print(options, added, () => line(`The preview ${app} is being removed.`))
  const end = minute(added.until)
  if (!options.json) line(`${app} serves a preview of ${branch} and will be removed at ${end}`)
  let address: string | undefined
  let view = await client(options).get<AppView>(`/v1/apps/${app}`)
  const isDone = async (): Promise<boolean> => {
    view = await client(options).get<AppView>(`/v1/apps/${app}`)
    const routes = await client(options).get<RouteView[]>(`/v1/apps/${app}/routes`)
    const [route] = routes.filter(({ pools }) => pools.some(({ weight }) => weight > 0))
    address = route && `http://${route.hosts?.[0] ?? route.listen}`
    return address !== undefined || view.commits.some(({ tone }) => tone === "bad")
  }
  if (!options.detach) await until(timeoutOf(options.timeout), app, isDone)
  print(options, { ...added, address }, () =>
    line(address ?? (options.detach ? `See: immunity status ${app}` : `${view.sentence} ${view.todo}`)),
  )
  if (address === undefined && !options.detach) process.exitCode = exit.badEnd
}
