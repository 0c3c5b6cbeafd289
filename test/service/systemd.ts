import { execFileSync, spawnSync } from "node:child_process"
import { existsSync } from "node:fs"
import type { Part } from "./part.ts"

const names = ["immunity-agent", "immunity-router", "immunity"]

/** Undefined where the units can run under this machine's systemd; otherwise the reason why not. */
export function impossible(): string | undefined {
  if (!existsSync("/run/systemd/system")) return "there is no running systemd"
  if (process.getuid?.() !== 0) return "units of the machine need root"
  const taken = names.find((name) => existsSync(`/etc/systemd/system/${name}.service`))
  return taken && `${taken}.service is there already, and is left alone`
}

/** Installs the units for real; `remove` takes them away with everything that they started. */
export function install(
  program: string,
  options: readonly string[],
): { parts: readonly Part[]; remove: () => void } {
  const immunity = (...args: readonly string[]) =>
    execFileSync(program, ["service", ...args], { stdio: ["ignore", "inherit", "inherit"] })
  try {
    immunity("install", ...options)
  } catch (error) {
    spawnSync(program, ["service", "remove", "--yes"])
    throw error
  }
  const parts = names.map((name) => ({
    name,
    get pid() {
      return Number(output("systemctl", "show", "--property=MainPID", "--value", name))
    },
    log: () => output("journalctl", "--no-pager", "--lines=20", "--unit", name),
  }))
  return { parts, remove: () => immunity("remove", "--yes") }
}

const output = (file: string, ...args: readonly string[]): string =>
  execFileSync(file, args, { encoding: "utf8" })
