import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs"
import { dirname, join } from "node:path"
import type { Registry } from "../../agent/trust/registry.ts"
import { replaceFileSync } from "../../lib/atomic-file.ts"
import type { Folders } from "../folders.ts"
import { secretNames } from "../secret-files.ts"
import { changedKeys, type Settings } from "./merge.ts"

/** The lists of access.json, whose items are shared one by one. */
const accessLists = ["people", "tokens"]

/** The settings in a data folder. Keys begin with `file/`, `access/` or `registry/`. */
export function readSettings(folders: Folders, registry: Registry): Settings {
  const files = Object.entries(filesOf(folders)).flatMap(([name, path]) =>
    existsSync(path) ? [[`file/${name}`, readFileSync(path, "utf8")]] : [],
  )
  const rows = Object.entries(registry.rows()).map(([name, row]) => [`registry/${name}`, row])
  return Object.fromEntries([...files, ...accessEntries(folders.access), ...rows])
}

/** Changes the data folder from `before`, which it holds now, to `after`. */
export function writeSettings(folders: Folders, registry: Registry, before: Settings, after: Settings): void {
  const changed = changedKeys(before, after)
  const namesIn = (section: string): readonly string[] =>
    changed.flatMap((key) => (key.startsWith(section) ? [key.slice(section.length)] : []))
  for (const name of namesIn("file/")) writeFile(pathOf(folders, name), after[`file/${name}`])
  for (const name of namesIn("registry/")) registry.setRow(name, after[`registry/${name}`])
  if (namesIn("access/").length > 0) writeFile(folders.access, accessText(after))
}

const secretFolders = ({ webhooks, gitHosts, metricKeys }: Folders): Readonly<Record<string, string>> => ({
  webhooks,
  forges: gitHosts,
  "metric-keys": metricKeys,
})

const singleFiles = ({ webhookSecret, servers }: Folders): Readonly<Record<string, string>> => ({
  "webhook-secret": webhookSecret,
  "authority.pem": join(servers, "authority.pem"),
})

const filesOf = (folders: Folders): Readonly<Record<string, string>> => ({
  ...singleFiles(folders),
  ...Object.fromEntries(
    Object.entries(secretFolders(folders)).flatMap(([kind, folder]) =>
      secretNames(folder).map((name) => [`${kind}/${name}`, join(folder, name)]),
    ),
  ),
})

function pathOf(folders: Folders, name: string): string {
  const [kind = "", file = ""] = name.split("/")
  const folder = secretFolders(folders)[kind]
  const path = folder === undefined ? singleFiles(folders)[name] : join(folder, file)
  if (path === undefined) throw new Error(`the shared setting ${name} is unknown; upgrade this control plane`)
  return path
}

function writeFile(path: string, text: string | undefined): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  if (text === undefined) rmSync(path, { force: true })
  else replaceFileSync(path, text)
}

function accessEntries(file: string): readonly (readonly string[])[] {
  if (!existsSync(file)) return []
  const access = JSON.parse(readFileSync(file, "utf8")) as Readonly<Record<string, unknown>>
  return Object.entries(access).flatMap(([field, value]) =>
    accessLists.includes(field)
      ? (value as readonly { readonly name: string }[]).map((item) => [
          `access/${field}/${item.name}`,
          JSON.stringify(item),
        ])
      : [[`access/${field}`, JSON.stringify(value)]],
  )
}

function accessText(settings: Settings): string {
  const lists: Record<string, unknown[]> = Object.fromEntries(accessLists.map((field) => [field, []]))
  const others: Record<string, unknown> = {}
  for (const [key, value] of Object.entries(settings)) {
    const [section, field = ""] = key.split("/")
    if (section !== "access") continue
    if (lists[field]) lists[field].push(JSON.parse(value))
    else others[field] = JSON.parse(value)
  }
  return `${JSON.stringify({ ...lists, ...others }, undefined, 2)}\n`
}
