import { execFile } from "node:child_process"
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"
import { errorText } from "../../lib/error-text.ts"
import type { Diagnosis } from "./diagnosis.ts"

/** Systemd's folders for units; the first one that contains a name takes precedence. */
const usualFolders = ["/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"].map(
  (at) => `${at}/systemd/system`,
)

/** A service with its effective settings; one is absent where this version of systemd lacks it. */
type Unit = {
  readonly name: string
  readonly commands: readonly string[]
  readonly settings: Readonly<Record<string, string | undefined>>
  /** Run by the systemd of one user. */
  readonly ofUser?: boolean
}

type Part = "serve" | "agent" | "router"

const defaults = { KillMode: "control-group", OOMPolicy: "stop", Restart: "no", RestrictNamespaces: "no" }

/** Settings that keep everything else running when a service ends, and bring it back. */
const needed: readonly {
  readonly key: keyof typeof defaults
  readonly allowed: readonly string[]
  readonly otherwise: Readonly<Record<Part, string>>
}[] = [
  {
    key: "KillMode",
    allowed: ["process"],
    otherwise: {
      serve: "restarting it stops the router and every instance",
      agent: "restarting it stops the router and every instance",
      router: "restarting it aborts requests in progress",
    },
  },
  {
    key: "OOMPolicy",
    allowed: ["continue"],
    otherwise: {
      serve: "if one process runs out of memory, systemd stops every instance",
      agent: "if one process runs out of memory, systemd stops every instance",
      router: "if one worker runs out of memory, systemd stops the router",
    },
  },
  {
    key: "Restart",
    allowed: ["always"],
    otherwise: {
      serve: "if it exits, nothing is deployed or rolled back",
      agent: "if it exits, crashed instances are not restarted",
      router: "if it exits, all applications are unreachable",
    },
  },
]

/** Checks the services on this machine that run a part of this program. */
export async function units(): Promise<readonly Diagnosis[]> {
  const config = process.env.XDG_CONFIG_HOME ?? join(homedir(), ".config")
  const ofUser = unitsIn([join(config, "systemd/user")]).map((unit) => ({ ...unit, ofUser: true }))
  // A running systemd reports the effective settings.
  if (!existsSync("/run/systemd/system")) return [...judged(unitsIn(usualFolders)), ...judged(ofUser)]
  try {
    const properties = `--property=Id,ExecStart,${Object.keys(defaults).join()}`
    const args = ["show", "--no-pager", properties, "*.service"]
    const { stdout } = await promisify(execFile)("systemctl", args, {
      timeout: 10_000,
      maxBuffer: 16 * 1024 ** 2,
    })
    return [...judged(unitsShown(stdout)), ...judged(ofUser)]
  } catch (error) {
    const because = errorText(error)
    return [{ about: "systemd", state: "unknown", says: `systemd units could not be listed: ${because}` }]
  }
}

/** Judges the services of one systemd together, since two of them may start the same part. */
export function judged(found: readonly Unit[]): readonly Diagnosis[] {
  const ours = found.flatMap((unit) => {
    const parts = unit.commands.flatMap((command) => partOf(command) ?? [])
    return parts[0] === undefined ? [] : [{ unit, part: parts[0] }]
  })
  return ours.flatMap(({ unit, part }) => {
    const below = part === "serve" ? "agent" : part === "agent" ? "router" : undefined
    const other = ours.find((one) => one.part === below)?.unit
    return findingsOf(unit, part, other)
  })
}

/**
 * The part that a command runs, also through a shell, npx or Node; a router that runs alone, and other
 * commands, need no such settings.
 */
function partOf(command: string): Part | undefined {
  const found =
    /(?:^|[\s/'"])immunity['"]?\s+(serve|agent|router)\b/.exec(command) ??
    /immunity\S*\/dist\/src\/main\.js['"]?\s+(serve|agent|router)\b/.exec(command)
  const part = found?.[1] as Part | undefined
  return part === "router" && !command.includes("--hand-over") ? undefined : part
}

/** `other`: the service that runs a component that this one would also start. */
function findingsOf(unit: Unit, part: Part, other: Unit | undefined): readonly Diagnosis[] {
  const { name, settings, commands } = unit
  const edit = `systemctl${unit.ofUser ? " --user" : ""} edit ${name}`
  const wrong = needed.flatMap(({ key, allowed, otherwise }): readonly Diagnosis[] => {
    const value = settings[key]
    if (value === undefined || allowed.includes(value)) return []
    return [
      {
        about: "systemd",
        state: "problem",
        says: `${name} has ${key}=${value}: ${otherwise[part]}`,
        next: `${edit}, and add under [Service]: ${key}=${allowed[0]}`,
      },
    ]
  })
  const twice: readonly Diagnosis[] =
    other === undefined || commands.some((command) => command.includes("--no-supervise"))
      ? []
      : [
          {
            about: "systemd",
            state: "problem",
            says: `${name} and ${other.name} both start the ${part === "serve" ? "agent" : "router"}`,
            next: `${edit} --full, and append --no-supervise to ExecStart=`,
          },
        ]
  const all = [...wrong, ...twice, ...withoutNamespaces(unit, part, edit)]
  return all.length > 0
    ? all
    : [
        {
          about: "systemd",
          state: "well",
          says: `${name} can be restarted without affecting other components`,
        },
      ]
}

/** Jobs inherit the restriction from the unit that starts the agent. */
function withoutNamespaces(
  { name, settings, commands }: Unit,
  part: Part,
  edit: string,
): readonly Diagnosis[] {
  const startsAgent = part === "agent" || (part === "serve" && !commands.join().includes("--no-supervise"))
  if (!startsAgent || !/^(yes|true|on|1)$/.test(settings.RestrictNamespaces ?? "")) return []
  return [
    {
      about: "systemd",
      state: "note",
      says: `${name} has RestrictNamespaces=yes: migration trials and explorations of processes cannot run`,
      next: `${edit}, and add under [Service]: RestrictNamespaces=no`,
    },
  ]
}

/** Parses the output of `systemctl show`: a paragraph for each service. */
export const unitsShown = (text: string): readonly Unit[] =>
  text.split(/\n{2,}/).map((paragraph) => {
    const lines = paragraph.split("\n")
    const all = (name: string) =>
      lines.filter((line) => line.startsWith(`${name}=`)).map((line) => line.slice(name.length + 1))
    return {
      name: all("Id")[0] ?? "",
      commands: all("ExecStart").map(
        (command) => /argv\[\]=(.*?) ; ignore_errors=/.exec(command)?.[1] ?? command,
      ),
      settings: Object.fromEntries(Object.keys(defaults).map((key) => [key, all(key)[0]])),
    }
  })

/** The services in these folders, with their drop-ins and systemd's defaults. */
export function unitsIn(folders: readonly string[]): readonly Unit[] {
  const names = new Set(folders.flatMap(namesIn).filter((name) => name.endsWith(".service")))
  return [...names].map((name) => {
    const file = folders.map((folder) => join(folder, name)).find((path) => existsSync(path))
    const settings = [...(file === undefined ? [] : [file]), ...dropIns(folders, name)].flatMap(settingsIn)
    const last = (key: string) => settings.findLast(([found]) => found === key)?.[1] || undefined
    const starts = settings.filter(([key]) => key === "ExecStart").map(([, value]) => value)
    return {
      name,
      // An empty value resets all values before it.
      commands: starts.slice(starts.lastIndexOf("") + 1),
      settings: Object.fromEntries(Object.entries(defaults).map(([key, value]) => [key, last(key) ?? value])),
    }
  })
}

/** Drop-ins are ordered by name, regardless of their folder. */
function dropIns(folders: readonly string[], unit: string): readonly string[] {
  const found = new Map<string, string>()
  for (const folder of folders.map((at) => join(at, `${unit}.d`)))
    for (const name of namesIn(folder))
      if (name.endsWith(".conf") && !found.has(name)) found.set(name, join(folder, name))
  return [...found].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, path]) => path)
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}

/** The settings in [Service], in order; empty for a file that cannot be read. */
function settingsIn(file: string): readonly (readonly [string, string])[] {
  let text: string
  try {
    text = readFileSync(file, "utf8")
  } catch {
    return []
  }
  let section = ""
  const found: (readonly [string, string])[] = []
  for (const line of text
    .replace(/\\\n/g, " ")
    .split("\n")
    .map((one) => one.trim())) {
    if (line.startsWith("[")) section = line
    const at = line.indexOf("=")
    if (section === "[Service]" && at > 0 && !/^[#;]/.test(line))
      found.push([line.slice(0, at).trim(), line.slice(at + 1).trim()])
  }
  return found
}
