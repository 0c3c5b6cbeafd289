import { exit } from "../src/lib/exit.ts"
import { runEntry, runMenu } from "./menu.ts"
import { suites } from "./suites.ts"

/** Continues after a failure, because a complete run takes hours. */
function runAll(): number {
  const codes = Object.entries(suites).map(([name, suite]) => [name, runEntry(suite, [])] as const)
  for (const [name, code] of codes)
    console.log(`${name}: ${code === exit.ok ? "passed" : code === exit.skipped ? "incomplete" : "failed"}`)
  return codes.every(([, code]) => code === exit.ok) ? exit.ok : exit.broken
}

const args = process.argv.slice(2)
const all = { about: "Each of these in turn", run: [] }
process.exitCode = args[0] === "all" ? runAll() : runMenu("suite", { ...suites, all }, args)
