import { spawnSync } from "node:child_process"
import { exit } from "../src/lib/exit.ts"

export type Entry = {
  readonly about: string
  /** The parts of `scripts/setup.sh` that install its programs. */
  readonly needs?: readonly string[]
  /** A script and its arguments, for Node. */
  readonly run: readonly string[]
}

export type Menu = Readonly<Record<string, Entry>>

/** Installs what an entry needs, and runs it. Returns the exit code. */
export function runEntry({ needs = [], run }: Entry, args: readonly string[]): number {
  const commands = [...needs.map((part) => ["scripts/setup.sh", part]), [process.execPath, ...run, ...args]]
  for (const [program = "", ...rest] of commands) {
    const { status } = spawnSync(program, rest, { stdio: "inherit" })
    if (status !== 0) return status ?? exit.broken
  }
  return 0
}

/** Runs the entry that the first argument names, or lists all entries. Returns the exit code. */
export function runMenu(script: string, menu: Menu, [name, ...args]: readonly string[]): number {
  const entry = name !== undefined && Object.hasOwn(menu, name) ? menu[name] : undefined
  if (entry) return runEntry(entry, args)
  const width = Math.max(...Object.keys(menu).map(({ length }) => length))
  const rows = Object.entries(menu).map(([key, { about }]) => `  ${key.padEnd(width)}  ${about}`)
  const list = [`Usage: npm run ${script} -- NAME [ARGUMENTS]`, "", ...rows].join("\n")
  if (name === undefined || name === "--help") {
    console.log(list)
    return 0
  }
  console.error(`There is no ${script} named ${JSON.stringify(name)}. Choose one from this list.\n${list}`)
  return exit.usage
}
