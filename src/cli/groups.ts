import type { Command } from "commander"

const groups = {
  answers: "Answers that a release changes",
  app: "Applications",
  audit: "The journal, for people who check it later",
  automation: "Actions that happen by themselves, by their record",
  config: "The runtime configuration of an application",
  "dry-run": "Decisions that are recorded and not carried out",
  export: "Routes and comparisons for other programs",
  incident: "Releases that harmed users",
  lock: "Locks, which keep anything new from starting",
  maintenance: "Serve a 503 page instead of the application",
  metrics: "What releases are judged by",
  pools: "The old pools that are kept for a swap back",
}

/** The command that holds others of one kind, `immunity lock`; created when the first of them is added. */
export function group(program: Command, name: string): Command {
  const found = program.commands.find((command) => command.name() === name)
  return found ?? program.command(name).description(groups[name as keyof typeof groups] ?? "")
}
