import { existsSync, readFileSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"

export const systemUnits = "/etc/systemd/system"
export const systemDataDir = "/var/lib/immunity"

/** Begins the first line of each unit, and is followed by JSON. */
export const settingsMark = "# Written by `immunity service install`, which keeps these settings: "

/** The options with which a unit was installed; undefined if Immunity did not write it. */
export function settingsOfUnit(file: string): { readonly dir?: string } | undefined {
  const line = existsSync(file) ? readFileSync(file, "utf8").split("\n", 1)[0] : undefined
  return line?.startsWith(settingsMark) ? JSON.parse(line.slice(settingsMark.length)) : undefined
}

/** The folder for this server's data, unless another is given. Root uses that of the system units if it has none. */
export function dataDir(): string {
  const { IMMUNITY_DIR, XDG_STATE_HOME } = process.env
  if (IMMUNITY_DIR !== undefined) return IMMUNITY_DIR
  const own = join(XDG_STATE_HOME ?? join(homedir(), ".local/state"), "immunity")
  if (XDG_STATE_HOME !== undefined || process.getuid?.() !== 0 || existsSync(join(own, "token"))) return own
  try {
    const installed = settingsOfUnit(join(systemUnits, "immunity.service"))
    return installed ? (installed.dir ?? systemDataDir) : own
  } catch {
    // Every command gets here, so a damaged comment in a unit must not stop it.
    return own
  }
}
