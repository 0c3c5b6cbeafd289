import { randomBytes } from "node:crypto"
import { readFile } from "node:fs/promises"
import type { AppView, InstanceView, RouteView } from "../../api/contract/views.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { bypassKeyHash, maintenanceBypassPath } from "../../lib/maintenance-bypass.ts"
import { line, print } from "../../lib/terminal.ts"
import { isWildcard } from "../../lib/wildcard-host.ts"
import { consent } from "../consent.ts"
import { commands, maxPageLength } from "./command-table.ts"
import { send } from "./declared.ts"
import { type ActionOptions, until } from "./follow.ts"
import { client } from "./target.ts"

type Options = ActionOptions & {
  readonly region?: string
  readonly message?: string
  readonly page?: string
  readonly bypass?: boolean
  readonly stop?: boolean
}

const confirmWithin = 30_000
/** Workers may take long to finish their jobs. */
const instancesWithin = 10 * 60_000

/** Returns only when the routers and the instances have followed the change, so that a script can safely continue. */
export async function setMaintenance(mode: "on" | "off", app: string, options: Options): Promise<void> {
  const name = mode === "on" ? "start-maintenance" : "end-maintenance"
  const page = options.page === undefined ? undefined : await readPage(options.page)
  const key = options.bypass ? randomBytes(24).toString("base64url") : undefined
  const keyHash = key && bypassKeyHash(key)
  await consent(
    options,
    `${mode === "on" ? "start" : "end"} maintenance of ${app}`,
    commands[name].consequences?.(options) ?? [],
  )
  const before = await client(options).get<AppView>(`/v1/apps/${app}`)
  const done = await send(options, name, { ...options, app, page, keyHash })
  const { regions } = await client(options).get<AppView>(`/v1/apps/${app}`)
  const closed = regions.flatMap((region) => (region.maintenance ? [region.name] : []))
  const isTarget = (name: string): boolean =>
    options.region === undefined
      ? regions.some((one) => one.name === name && one.production)
      : name === options.region
  const hasOptions = (route: RouteView): boolean =>
    (page === undefined || route.customMaintenancePage === page) &&
    (keyHash === undefined || route.maintenanceKeyHash === keyHash)
  let routes: readonly RouteView[] = []
  let isApplied = false
  await until(confirmWithin, "the change", async () => {
    routes = await client(options).get<RouteView[]>(`/v1/apps/${app}/routes`)
    isApplied =
      routes.length > 0 &&
      routes.every(({ region, maintenance }) => closed.includes(region) === (maintenance !== undefined)) &&
      routes.filter(({ region }) => isTarget(region)).every(hasOptions)
    return isApplied
  })
  if (!isApplied)
    throw new Stop(
      exit.running,
      `the change is saved, but the router has not confirmed it. Check immunity status ${app}, and restart the router if it predates an upgrade`,
    )
  const links = key ? routes.filter(({ region }) => isTarget(region)).map((route) => linkOf(route, key)) : []
  print(options, key ? { ...done, bypass: links } : done, () => {
    line(closed.length > 0 ? `Maintenance is on in ${closed.join(", ")}.` : "Maintenance is off.")
    if (key) line("To reach the application until maintenance ends, open this link. It is shown only once:")
    for (const link of links) line(`  ${link}`)
  })
  const changed = before.regions.filter(
    ({ name, serving, maintenance }) =>
      mode === "on" && isTarget(name) && serving && (options.stop || maintenance?.isStopped),
  )
  if (changed.length > 0)
    await awaitInstances(
      options,
      app,
      changed.map(({ name }) => name),
    )
}

/** Waits until the instances of these regions have stopped, or without `--stop` are healthy again. */
async function awaitInstances(options: Options, app: string, regions: readonly string[]): Promise<void> {
  let pending = regions
  await until(instancesWithin, options.stop ? "the stop" : "the start", async () => {
    const all = await client(options).get<InstanceView[]>(`/v1/apps/${app}/servers`)
    pending = regions.filter((name) => {
      const own = all.filter(({ region }) => region === name)
      const isHealthy = own.some(({ process, state, kept }) => !process && !kept && state === "ready")
      return options.stop ? own.length > 0 : !isHealthy
    })
    return pending.length === 0
  })
  if (pending.length > 0)
    throw new Stop(
      exit.running,
      `${pending.join(", ")} ${options.stop ? "still has instances, which may write" : "has no healthy instance yet"}. See the reason with: immunity status ${app}`,
    )
}

async function readPage(file: string): Promise<string> {
  const page = await readFile(file, "utf8").catch((error: unknown) => {
    throw new Stop(
      exit.usage,
      `--page must be an HTML file, but "${file}" cannot be read: ${errorText(error)}`,
    )
  })
  if (page.length > 0 && page.length <= maxPageLength) return page
  throw new Stop(
    exit.usage,
    `--page must have 1 to ${maxPageLength} characters, but "${file}" has ${page.length}; load large images from another host`,
  )
}

/** A link to a host name has no scheme, because only the operator knows whether TLS ends in front of the router. */
function linkOf({ hosts = [], listen }: RouteView, key: string): string {
  const host = hosts.find((one) => !isWildcard(one)) ?? hosts[0]?.replace("*", "www")
  return `${host ?? `http://${listen.replace("0.0.0.0", "127.0.0.1")}`}${maintenanceBypassPath}${key}`
}
