import { execFileSync } from "node:child_process"
import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs"
import { homedir } from "node:os"
import { join, resolve } from "node:path"
import { fileURLToPath } from "node:url"
import { shutdownAgent } from "../../../agent/client.ts"
import { socketPath } from "../../../agent/server.ts"
import { listenOf } from "../../../config/units.ts"
import {
  agentLimitFlags,
  agentLimitsOf,
  type ComputeFlags,
  computeFlags,
  computeOf,
} from "../../../installation/compute-choice.ts"
import { agentFolderMode, foldersIn, makeFolder } from "../../../installation/folders.ts"
import { portOf } from "../../../installation/port.ts"
import { publicUrlOf } from "../../../installation/public-url.ts"
import {
  dataDir,
  settingsMark,
  settingsOfUnit,
  systemDataDir,
  systemUnits,
} from "../../../lib/data-folder.ts"
import { errorText } from "../../../lib/error-text.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { findNamespaces } from "../../../preflight/throwaway/namespaces.ts"
import { consent } from "../../consent.ts"
import { allowNamespaces, disallowNamespaces } from "./apparmor.ts"
import { domainOption, reportDomain, setDomain } from "./dashboard-domain.ts"
import { locationProblem } from "./hidden-paths.ts"
import { type ServiceSettings, unitNames, unitsFor } from "./units.ts"

/** The operator's settings. The units store them, so that the next install needs only the changes. */
type ServiceOptions = Partial<ComputeFlags> & {
  readonly dir?: string
  readonly port?: string
  readonly listen?: readonly string[]
  readonly agents?: string
  readonly publicUrl?: string
}

type Where = { readonly user?: boolean }

export type InstallOptions = ServiceOptions &
  Where & { readonly dashboardDomain?: string; readonly print?: boolean; readonly yes?: boolean }

/** Writes the units that differ, and starts what does not run yet. Prints them instead with `print`. */
export async function installService(options: InstallOptions): Promise<void> {
  const { user = false, print = false, yes = false, dashboardDomain, ...given } = options
  const domain = dashboardDomain === undefined ? undefined : domainOption(dashboardDomain)
  const kept: ServiceOptions = {
    ...settingsIn(folderOf(user)),
    ...given,
    ...(given.dir && { dir: resolve(given.dir) }),
  }
  const settings = settingsOf(kept, user)
  const head = `${settingsMark}${JSON.stringify(kept)}\n`
  const units = new Map([...unitsFor(settings)].map(([name, text]) => [name, `${head}\n${text}`]))
  const problem = locationProblem(settings)
  if (print) {
    if (problem !== undefined) process.stderr.write(`warning: ${problem}\n`)
    for (const [name, text] of units) process.stdout.write(`# ${join(folderOf(user), name)}\n${text}\n`)
    return
  }
  if (problem !== undefined) throw new Stop(exit.usage, problem)
  if (domain !== undefined && settings.joined)
    throw new Stop(
      exit.usage,
      `--dashboard-domain ${dashboardDomain}: this server has joined another and has no dashboard; run the command on the control plane's server`,
    )
  makeFolder(settings.dir, agentFolderMode())
  if (!settings.joined) foldersIn(settings.dir)
  if (domain !== undefined) await setDomain(settings.dir, domain)
  const changed = write(folderOf(user), units)
  await prepareIsolation(user, yes)
  start(user, units, changed)
  if (!domain) return
  await reportDomain(settings.dir, settings.port, runs(user))
  if (kept.publicUrl !== undefined)
    process.stdout.write(
      `Notifications keep linking to ${kept.publicUrl}; to change that, add --public-url https://${domain}\n`,
    )
}

function start(user: boolean, units: ReadonlyMap<string, string>, changed: readonly string[]): void {
  if (!runs(user)) {
    const command = `${systemctl(user).join(" ")} enable --now ${[...units.keys()].join(" ")}`
    process.stdout.write(
      `systemd is not running, so the units were not started. Start them with: ${command}\n`,
    )
    return
  }
  const wasActive = changed.filter((name) => isActive(user, name))
  if (changed.length > 0) control(user, "daemon-reload")
  control(user, "enable", "--now", ...units.keys())
  for (const name of wasActive)
    process.stdout.write(
      `${name} keeps its old settings until you run: ${systemctl(user).join(" ")} restart ${name}\n`,
    )
}

/** The settings that the system units have, or would get without any options. */
export const systemInstallation = (): {
  readonly settings: ServiceSettings
  readonly isInstalled: boolean
  readonly hasSystemd: boolean
} => ({
  settings: settingsOf(settingsIn(systemUnits), false),
  isInstalled: unitNames.some((name) => existsSync(join(systemUnits, name))),
  hasSystemd: runs(false),
})

/** The units work without isolation, so a refusal is only a warning. */
async function prepareIsolation(user: boolean, yes: boolean): Promise<void> {
  const namespaces = findNamespaces()
  if (!("missing" in namespaces)) return
  const warn = (text: string): void =>
    void process.stderr.write(`warning: migration trials and explorations of processes cannot run: ${text}\n`)
  if (!user || namespaces.cause !== "apparmor" || !(yes || process.stdin.isTTY))
    return warn(namespaces.missing)
  await allowNamespaces({ yes }).catch((error: unknown) =>
    warn(`${namespaces.missing} (${errorText(error)})`),
  )
}

/** Stops every instance and removes the units; the data folder stays. */
export async function removeService({
  user = false,
  yes,
}: Where & { readonly yes?: boolean }): Promise<void> {
  const folder = folderOf(user)
  const found = unitNames.filter((name) => existsSync(join(folder, name)))
  if (found.length === 0) throw new Stop(exit.usage, `no Immunity units were found in ${folder}`)
  const { dir, joined } = settingsOf(settingsIn(folder), user)
  await consent({ ...(yes ? { yes } : {}) }, `remove the service from ${folder}`, [
    "the router and every instance on this machine will stop, so applications will be down",
    `${dir} is kept; immunity service install starts everything again`,
  ])
  if (runs(user)) {
    control(user, "disable", ...found)
    if (found.includes("immunity.service")) control(user, "stop", "immunity.service")
    const agent = socketPath(joined ? dir : join(dir, "agent"))
    await shutdownAgent(agent, AbortSignal.timeout(120_000)).catch((error: Error) =>
      process.stderr.write(`the agent could not stop its instances: ${error.message}\n`),
    )
    control(user, "stop", ...found)
  }
  for (const name of found) {
    rmSync(join(folder, name))
    process.stdout.write(`removed ${join(folder, name)}\n`)
  }
  if (runs(user)) control(user, "daemon-reload")
  if (user) disallowNamespaces()
}

function settingsOf(options: ServiceOptions, user: boolean): ServiceSettings {
  const dir = resolve(options.dir ?? (user ? dataDir() : systemDataDir))
  const flags = { compute: "process", ...options }
  return {
    program: programPath(),
    dir,
    port: String(portOf(options.port ?? "7300")),
    listen: (options.listen ?? []).map(addressOf),
    serveFlags: [
      ...(options.agents === undefined ? [] : ["--agents", options.agents]),
      ...(options.publicUrl === undefined ? [] : ["--public-url", publicUrlOf(options.publicUrl)]),
    ],
    agentFlags: [...computeFlags(computeOf(flags)), ...agentLimitFlags(agentLimitsOf(flags))],
    user,
    joined: existsSync(join(dir, "identity.json")),
  }
}

function addressOf(written: string): string {
  const address = listenOf(written)
  const port = Number(address.slice(address.lastIndexOf(":") + 1))
  if (port >= 1 && port <= 65_535) return address
  throw new Stop(
    exit.usage,
    `--listen must be a region's listen address, such as 8101 or 0.0.0.0:80, not "${written}"`,
  )
}

const folderOf = (user: boolean): string =>
  user ? join(process.env.XDG_CONFIG_HOME ?? join(homedir(), ".config"), "systemd/user") : systemUnits

/** The settings of the last install, if any. */
const settingsIn = (folder: string): ServiceOptions =>
  unitNames.map((name) => settingsOfUnit(join(folder, name))).find(Boolean) ?? {}

function write(folder: string, units: ReadonlyMap<string, string>): readonly string[] {
  const changed: string[] = []
  for (const [name, text] of units) {
    const file = join(folder, name)
    const before = existsSync(file) ? readFileSync(file, "utf8") : undefined
    if (before === text) continue
    try {
      mkdirSync(folder, { recursive: true })
      writeFileSync(file, text)
    } catch (error) {
      throw new Stop(
        exit.usage,
        `${file} cannot be written: ${errorText(error)}; run this as root, or add --user for user units`,
      )
    }
    process.stdout.write(`${before === undefined ? "wrote" : "changed"} ${file}\n`)
    changed.push(name)
  }
  if (changed.length === 0) process.stdout.write(`The units in ${folder} are up to date.\n`)
  return changed
}

/** The command on the PATH when it is this program, since its name outlives an upgrade. */
function programPath(): string {
  const own = realpathSync(fileURLToPath(new URL("../../../../../bin/immunity", import.meta.url)))
  const usual = (process.env.PATH ?? "").split(":").map((folder) => join(folder, "immunity"))
  return usual.find((path) => path.startsWith("/") && existsSync(path) && realpathSync(path) === own) ?? own
}

const systemctl = (user: boolean): readonly string[] => ["systemctl", ...(user ? ["--user"] : [])]

const runs = (user: boolean): boolean =>
  existsSync(
    user ? join(process.env.XDG_RUNTIME_DIR ?? "/nowhere", "systemd/private") : "/run/systemd/system",
  )

function control(user: boolean, ...words: readonly string[]): void {
  const [file = "", ...args] = [...systemctl(user), ...words]
  execFileSync(file, args, { stdio: ["ignore", "inherit", "inherit"] })
}

function isActive(user: boolean, name: string): boolean {
  const [file = "", ...args] = [...systemctl(user), "is-active", "--quiet", name]
  try {
    execFileSync(file, args, { stdio: "ignore" })
    return true
  } catch {
    return false
  }
}
